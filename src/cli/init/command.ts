/** Declares `halo init`. */
import type { Command } from 'commander';
import type { Console } from '../../command-line/console.js';
import { DEFAULT_SETUP_DIR } from '../../command-line/local-server.js';
import { declareOptions, gatherOptions } from '../../command-line/option-table.js';
import { CLOUD_OPTIONS } from './cloud-options.js';

const OPTIONS = [
  {
    name: 'provider',
    value: 'NAME',
    help: 'anthropic, openai, bedrock, vertex or azure (required); repeatable',
    repeats: true,
  },
  {
    name: 'provider-key-file',
    value: 'FILE',
    help: 'File with the API key, or /dev/stdin; once per provider except clouds (default: prompt)',
    repeats: true,
  },
  {
    name: 'provider-url',
    value: 'URL',
    help: 'Base URL, once per provider (default: the provider’s own)',
    repeats: true,
  },
  ...CLOUD_OPTIONS,
  {
    name: 'domain',
    value: 'HOST',
    help: 'Public host name; adds a Caddyfile for TLS, systemd units and a Compose file',
  },
  { name: 'user', value: 'USER', help: 'The first administrator (default: your login name)' },
] as const;

export function declareInit(program: Command, console: Console): void {
  const command = program
    .command('init [dir]')
    .description(
      `Write a working setup for \`halo up\` (default directory: ./${DEFAULT_SETUP_DIR})`,
    )
    .copyInheritedSettings(program);
  declareOptions(command, OPTIONS);
  command.action(async (directory: string = DEFAULT_SETUP_DIR) => {
    const { init } = await import('./init.js');
    await init(directory, gatherOptions(command, OPTIONS, {}), console);
  });
}
