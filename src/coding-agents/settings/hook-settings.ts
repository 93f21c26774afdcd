/** The settings that make a client run `halod hook` before every tool call, and `halod prompt`. */
import { spawn } from 'node:child_process';
import { hash } from 'node:crypto';
import { realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { readTable, type Setting } from '#apps/halod/setup/settings.js';
import { shellWord } from '#cli/program/shell-word.js';
import type { Clock } from '#runtime/time/clock.js';
import { eventOf, HOOKS, PROMPT_HOOKS, TRUST } from '../codex/hook-trust.js';
import { WAITING_PATH } from '../hooks/links.js';
import { isSame, isTable, type Table, valueAt } from './table.js';

/** Longer than a hook waits for an approver. */
const TIMEOUT_SECONDS = 600;
/** Only a backstop: `halod prompt` waits for less than a second. */
const PROMPT_TIMEOUT_SECONDS = 5;
const HALOD_HOOK = /halod\S* hook (claude-code|codex)\b/;
/** Codex starts in well under a second. */
const CODEX_MS_MAX = 10_000;

interface Handler {
  readonly command: string;
}

/** A hook as Codex lists it. */
interface Listed extends Handler {
  readonly key: string;
  readonly currentHash: string;
  readonly enabled?: boolean;
  readonly trustStatus: string;
}

interface Checked {
  readonly settings: readonly Setting[];
  readonly warning?: string;
}

/**
 * Both clients use this format. Without `onFailure`, every tool call is allowed if the hook cannot
 * start.
 */
export function hookSetting(file: string, words: readonly string[], serverUrl?: string): Setting {
  const command = words.map(shellWord).join(' ');
  const handler = {
    command,
    onFailure: 'block',
    statusMessage: statusMessage(serverUrl),
    timeout: TIMEOUT_SECONDS,
    type: 'command',
  };
  return { file, path: HOOKS, value: { hooks: [handler] }, isItem: true };
}

/** Exit code 2, as from a missing Node or an older `halod`, would block every prompt. */
export function promptHookSetting(file: string, words: readonly string[]): Setting {
  const command = `${words.map(shellWord).join(' ')} || exit 0`;
  const handler = { command, timeout: PROMPT_TIMEOUT_SECONDS, type: 'command' };
  return { file, path: PROMPT_HOOKS, value: { hooks: [handler] }, isItem: true };
}

export function isToolHook({ path }: Setting): boolean {
  return isSame(path, HOOKS);
}

/**
 * The only text that clients show while a hook runs, so it links to the details. Codex cuts it off
 * at the terminal's width, and Claude Code appends an ellipsis, which must not join the URL.
 */
function statusMessage(serverUrl: string | undefined): string {
  const link = serverUrl === undefined ? '' : ` (${serverUrl}${WAITING_PATH})`;
  return `Halos may wait for an approver${link}`;
}

/** The handlers in a client's settings that run `halod hook`, from any installation. */
export function halodHooks(table: Table): (Handler & { readonly position: string })[] {
  const itemsOf = (list: unknown): Table[] =>
    Array.isArray(list) ? list.map((item) => (isTable(item) ? item : {})) : [];
  return itemsOf(valueAt(table, HOOKS)).flatMap(({ hooks }, group) =>
    itemsOf(hooks).flatMap((handler, index) => {
      const { command } = handler;
      if (typeof command !== 'string' || !HALOD_HOOK.test(command)) return [];
      return { ...handler, command, position: `${group}:${index}` };
    }),
  );
}

/** Why Codex would skip the hook in this file. Undefined if it runs it, or if there is none. */
export async function codexHookState(
  file: string,
  environment: NodeJS.ProcessEnv,
  clock: Clock,
): Promise<'disabled' | 'untrusted' | 'ignored' | undefined> {
  const table = await readTable(file).catch(() => ({}));
  const [hook] = halodHooks(table);
  if (hook === undefined) return undefined;
  const { position, ...handler } = hook;
  const listed = await codexHooks(environment, clock);
  if (listed === undefined) {
    const trust = (key: string) =>
      valueAt(table, [...TRUST, keyOf(file, HOOKS, position, environment), key]);
    if (trust('enabled') === false) return 'disabled';
    return trust('trusted_hash') === hashOf(HOOKS, handler) ? undefined : 'untrusted';
  }
  const own = listed.find(({ command }) => command === handler.command);
  if (own === undefined) return 'ignored';
  if (own.enabled === false) return 'disabled';
  return ['trusted', 'managed'].includes(own.trustStatus) ? undefined : 'untrusted';
}

function keyOf(
  file: string,
  list: readonly string[],
  position: string,
  environment: NodeJS.ProcessEnv,
): string {
  const path = environment['CODEX_HOME'] ? join(realpathSync(dirname(file)), 'config.toml') : file;
  return `${path}:${eventOf(list)}:${position}`;
}

/** As Codex computes it, with the keys in alphabetical order. */
function hashOf(list: readonly string[], handler: Handler): string {
  const keys = Object.entries({ async: false, ...handler }).sort(([a], [b]) => (a < b ? -1 : 1));
  const identity = { event_name: eventOf(list), hooks: [Object.fromEntries(keys)] };
  return `sha256:${hash('sha256', JSON.stringify(identity))}`;
}

/**
 * Codex silently skips a hook until its hash is recorded as trusted. This queries the installed
 * Codex for the hash, which also proves that it loads the hook, and otherwise computes it. The
 * hooks' settings must already be written.
 */
export async function trustCodexHooks(
  hooks: readonly Setting[],
  environment: NodeJS.ProcessEnv,
  clock: Clock,
): Promise<Checked> {
  const listed = await codexHooks(environment, clock);
  const settings: Setting[] = [];
  let isVerified = true;
  for (const { file, path, value } of hooks) {
    const [handler] = (value as { hooks: [Handler] }).hooks;
    const own = listed?.find(({ command }) => command === handler.command);
    const groups = valueAt(await readTable(file), path) as unknown[];
    const index = groups.findIndex((group) => isSame(group, value));
    const key = own?.key ?? keyOf(file, path, `${index}:0`, environment);
    const trusted_hash = own?.currentHash ?? hashOf(path, handler);
    settings.push({ file, path: [...TRUST, key], value: { trusted_hash } });
    isVerified &&= own !== undefined;
  }
  if (isVerified) return { settings };
  const why = listed ? 'Codex does not load the hook' : 'cannot run codex to verify the hook';
  return { settings, warning: `${why}: check that /hooks in Codex shows it as active` };
}

/** Undefined if Codex is not installed, too old to list its hooks, or too slow. */
async function codexHooks(env: NodeJS.ProcessEnv, clock: Clock): Promise<Listed[] | undefined> {
  // Without a PATH in `env`, Node would search a default one.
  if (env['PATH'] === undefined) return undefined;
  const child = spawn('codex', ['app-server'], { env, stdio: ['pipe', 'pipe', 'ignore'] });
  const lines = createInterface(child.stdout);
  const timer = clock.schedule(() => lines.close(), CODEX_MS_MAX);
  child.on('error', () => lines.close());
  const messages = [
    { id: 1, method: 'initialize', params: { clientInfo: { name: 'halod', version: '1' } } },
    { method: 'initialized' },
    { id: 2, method: 'hooks/list', params: {} },
  ];
  child.stdin.on('error', () => undefined);
  child.stdin.write(messages.map((message) => `${JSON.stringify(message)}\n`).join(''));
  try {
    for await (const line of lines) {
      const { id, result } = JSON.parse(line);
      if (id === 2) return result.data.flatMap(({ hooks }: { hooks: Listed[] }) => hooks);
    }
    return undefined;
  } catch {
    return undefined;
  } finally {
    timer.cancel();
    child.stdin.end();
    child.stdout.destroy();
    child.kill();
  }
}
