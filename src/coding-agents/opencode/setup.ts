/**
 * The settings that `halod setup` writes to connect OpenCode to Halos: the plugin, and
 * `halos.json`, which gives the plugin its hooks and its gateway.
 */
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { shellWord } from '#command-line/program/shell-word.js';
import type { ManagedSteps, SetupPart, Target } from '../parts/setup.js';
import { directHookSettings, MODEL_AUDIENCE, tokenCommand } from '../settings/commands.js';
import { SOURCE } from '../settings/scripts.js';
import { isTable, type Setting, settingAt } from '../settings/table.js';
import { FILES, managedDirectory, managedFiles, pluginOf } from './files.js';
import { PLUGIN, PLUGIN_MARK } from './plugin.js';
import { product } from './product.js';

export const GATEWAY = 'gateway';
/** The machine's own `opencode.json` loads the plugin, relative to itself. */
const MANAGED_CONFIG = '{ "plugin": ["./plugins/halos.js"] }';

export const setup: SetupPart = {
  files: FILES,
  managedFiles,
  settings,
  choicesIn(settings) {
    const gateway = settings.find(({ path }) => path[0] === GATEWAY)?.value;
    if (!isTable(gateway)) return { gatewayUrl: undefined, allowsWebSearch: true };
    return {
      gatewayUrl: String(gateway['url']).replace(/\/v1$/, ''),
      dialects: product.dialects.filter((one) => [gateway['dialects']].flat().includes(one)),
      allowsWebSearch: true,
    };
  },
  // The plugin runs its commands without a shell, which would expand `$HOME`.
  canTravel: false,
  leftoversIn(file, table, isOwn) {
    if (String(table[SOURCE]).startsWith(PLUGIN_MARK)) return [settingAt(file, table, SOURCE)];
    return isOwn(table[GATEWAY]) ? [settingAt(file, table, GATEWAY)] : [];
  },
  vendor: 'provider',
  async hasLogin(_, { XDG_DATA_HOME, HOME }) {
    const data = XDG_DATA_HOME || join(HOME || homedir(), '.local/share');
    return existsSync(join(data, 'opencode/auth.json'));
  },
  loginNotice: 'It offers only the providers that the gateway serves.',
  printNotice: `Put the plugin next to it, and load that in opencode.json there: ${MANAGED_CONFIG}`,
  managedSteps,
};

function settings(target: Target): Setting[] {
  const { file } = FILES.userFiles(target.home, target.environment);
  const { gatewayUrl, dialects = product.dialects } = target;
  const [command, ...args] = tokenCommand(target, MODEL_AUDIENCE);
  const gateway = { url: `${gatewayUrl}/v1`, dialects, command, args };
  return [
    ...directHookSettings(target, file),
    ...(gatewayUrl === undefined ? [] : [{ file, path: [GATEWAY], value: gateway }]),
    { file: pluginOf(file), path: [SOURCE], value: PLUGIN },
  ];
}

function managedSteps(
  file: string,
  settings: readonly Setting[],
  textOf: (settings: readonly Setting[]) => string,
): ManagedSteps {
  const checks = `directory=${managedDirectory('linux')}
[ "$(uname)" != Darwin ] || directory=${shellWord(managedDirectory('darwin'))}
file=$directory/opencode.json
[ ! -e "$file" ] || grep -qxF '${MANAGED_CONFIG}' "$file" ||
  fail "$file is your own: move it aside, and add its content to the end of this script"
`;
  const text = textOf(settings.filter((one) => one.file === file));
  const files = [
    { mode: '644', path: '"$directory/halos.json"', text },
    { mode: '644', path: '"$directory/plugins/halos.js"', text: PLUGIN },
    { mode: '644', path: '"$file"', text: `${MANAGED_CONFIG}\n` },
  ];
  return { checks, files };
}
