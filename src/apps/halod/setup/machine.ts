/** What a client already has on this machine: its program, login, sessions and managed settings. */
import { existsSync, readdirSync } from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { claudeManagedFiles } from '#coding-agents/claude-code/managed-settings.js';
import type { Table } from '#coding-agents/settings/table.js';
import type { Host } from '../host.js';
import { CLIENTS, type ClientName, filesOf, type Target } from './clients.js';
import { readTable } from './settings.js';

type Environment = Target['environment'];

/** `codex fork` lists only the current provider's sessions. */
export const FORK_ADVICE =
  'To continue it through Halos, run `codex fork ID`. /status in the session shows its ID.';

export function homeOf(environment: Environment): string {
  return environment['HOME'] || homedir();
}

/** An editor's extension or a desktop app puts nothing on the `PATH`, but has settings. */
export function isInstalled(name: ClientName, environment: Environment): boolean {
  const home = homeOf(environment);
  const { file, mcpFile } = filesOf(name, home, environment);
  const directories = [...(environment['PATH'] ?? '').split(delimiter), join(home, '.local/bin')];
  const programs = directories
    .filter((directory) => directory !== '')
    .flatMap((one) => ['', '.exe', '.cmd'].map((end) => join(one, CLIENTS[name].program + end)));
  return [dirname(file), mcpFile, ...programs].some((path) => existsSync(path));
}

/** Whether the user is, or may be, signed in to the vendor. The login itself is never used. */
export async function hasLogin(name: ClientName, environment: Environment): Promise<boolean> {
  const { file, mcpFile } = filesOf(name, homeOf(environment), environment);
  if (name === 'codex') return hasCodexLogin(file);
  // On macOS the login is in the keychain, and only the account is in a file.
  return (
    !!environment['CLAUDE_CODE_OAUTH_TOKEN'] ||
    existsSync(join(dirname(file), '.credentials.json')) ||
    !!(await tableOrEmpty(mcpFile))['oauthAccount']
  );
}

export async function hasCodexLogin(file: string): Promise<boolean> {
  const auth = await tableOrEmpty(join(dirname(file), 'auth.json'));
  const store = (await tableOrEmpty(file))['cli_auth_credentials_store'];
  const isInKeychain = store === 'keyring' || store === 'auto';
  return isInKeychain || !!auth['tokens'] || /^chatgpt/i.test(String(auth['auth_mode']));
}

export function hasCodexSessions(file: string): boolean {
  return namesIn(join(dirname(file), 'sessions')).length > 0;
}

/** The machine-wide settings files. The first is where the output of `--print` goes. */
export function managedFiles(name: ClientName, host: Host): string[] {
  if (name === 'codex') {
    const names = ['config.toml', 'managed_config.toml', 'requirements.toml'];
    return names.map((one) => join(`${host.systemRoot}/etc/codex`, one));
  }
  return claudeManagedFiles(host);
}

export function tableOrEmpty(file: string): Promise<Table> {
  return readTable(file).catch(() => ({}));
}

export function namesIn(directory: string): string[] {
  try {
    return readdirSync(directory).sort();
  } catch {
    return [];
  }
}
