/**
 * Makes Codex trust the hooks that `halod setup` writes. Codex silently skips a hook unless
 * `hooks.state` in its settings has the hook's hash, under a key of the form
 * `FILE:EVENT:GROUP:INDEX`.
 * - Setup computes the entries (`computeTrust`), and has the installed Codex confirm them
 *   (`trustHooks`).
 * - Background updates renew them without starting Codex (`renewTrust`).
 * - Removing a hook shifts the positions of the user's own hooks, whose entries then need new keys
 *   (`moveTrust`).
 */

import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { hash } from 'node:crypto';
import { existsSync, realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { fromJson } from '#runtime/json.js';
import type { Clock } from '#runtime/time/clock.js';
import type { HookTrust } from '../parts/setup.js';
import { type Handler, HOOKS, halodHooks, handlersOf } from '../settings/hook-settings.js';
import { readTable } from '../settings/read-settings.js';
import { isSame, isTable, type Setting, type Table, valueAt } from '../settings/table.js';

const TRUST = ['hooks', 'state'];
/** Captures the settings file, the event, the hook group's index, and the hook's index in it. */
const KEY = /^(.+):([a-z_]+):(\d+):(\d+)$/s;
/** How long Codex may take to list its hooks. It starts in well under a second. */
const CODEX_MS_MAX = 10_000;

/** A hook as Codex lists it. */
interface Listed extends Handler {
  readonly key: string;
  readonly currentHash: string;
  readonly enabled?: boolean;
  readonly trustStatus: string;
}

/** The name in trust keys of the event whose hooks are listed at `path`, such as `pre_tool_use`. */
function eventOf(path: readonly string[]): string {
  return (path[1] ?? '').replace(/\B[A-Z]/g, '_$&').toLowerCase();
}

/**
 * Moves the trust entries of the remaining hooks to their new positions, after others were removed
 * from `before`, the list at `path`. Returns the changed paths.
 */
export function moveTrust(
  file: string,
  table: Table,
  path: readonly string[],
  before: unknown,
): string[][] {
  const trust = valueAt(table, TRUST);
  const after = valueAt(table, path) ?? [];
  if (!isTable(trust) || !Array.isArray(before) || !Array.isArray(after)) return [];
  const names = namesOf(file);
  const moves = Object.entries(trust).flatMap(([from, value]) => {
    const [, name = '', event, group, hook] = KEY.exec(from) ?? [];
    const old = Number(group);
    if (!names.includes(name) || event !== eventOf(path) || old >= before.length) return [];
    const position = positionIn(after, before[old], Number(hook));
    const to = position && `${name}:${event}:${position}`;
    return to === from ? [] : [{ from, to, value }];
  });
  for (const { from } of moves) delete trust[from];
  for (const { to, value } of moves) if (to !== undefined) trust[to] = value;
  return moves.flatMap(({ from, to }) => [from, to ?? from]).map((key) => [...TRUST, key]);
}

/** Where the hook at `index` of an earlier `group` is now. Undefined if it was removed. */
function positionIn(groups: readonly unknown[], group: unknown, index: number): string | undefined {
  if (groups.includes(group)) return `${groups.indexOf(group)}:${index}`;
  const handler = handlersOf(group)[index];
  const at = groups.findIndex((one) => handlersOf(one).includes(handler));
  return at < 0 ? undefined : `${at}:${handlersOf(groups[at]).indexOf(handler)}`;
}

/** Returns the spellings that a key can have for the file, whose symbolic links may be resolved. */
function namesOf(file: string): string[] {
  if (!existsSync(file)) return [file];
  return [file, join(realpathSync(dirname(file)), basename(file)), realpathSync(file)];
}

/** Why Codex would skip the hook in this file. Undefined if it runs it, or if there is none. */
export async function hookStateOf(
  file: string,
  environment: NodeJS.ProcessEnv,
  clock: Clock,
): Promise<'disabled' | 'untrusted' | 'ignored' | undefined> {
  const table = await readTable(file).catch(() => ({}));
  const [hook] = halodHooks(table);
  if (hook === undefined) return undefined;
  const listed = await listHooks(environment, clock);
  if (listed === undefined) return recordedStateOf(file, table, environment);
  const own = listed.find(({ command }) => command === hook.command);
  if (own === undefined) return 'ignored';
  if (own.enabled === false) return 'disabled';
  return ['trusted', 'managed'].includes(own.trustStatus) ? undefined : 'untrusted';
}

/** As `hookStateOf`, but from the settings alone, without starting Codex. */
export function recordedStateOf(
  file: string,
  table: Table,
  environment: NodeJS.ProcessEnv,
): 'disabled' | 'untrusted' | undefined {
  const [hook] = halodHooks(table);
  if (hook === undefined) return undefined;
  const { position, ...handler } = hook;
  const trust = (key: string) =>
    valueAt(table, [...TRUST, keyOf(file, HOOKS, position, environment), key]);
  if (trust('enabled') === false) return 'disabled';
  return trust('trusted_hash') === hashOf(HOOKS, handler) ? undefined : 'untrusted';
}

function keyOf(
  file: string,
  list: readonly string[],
  position: string,
  environment: NodeJS.ProcessEnv,
): string {
  const isResolved = environment['CODEX_HOME'] && existsSync(dirname(file));
  const path = isResolved ? join(realpathSync(dirname(file)), 'config.toml') : file;
  return `${path}:${eventOf(list)}:${position}`;
}

/** Hashes a hook as Codex does, with the keys in alphabetical order. */
function hashOf(list: readonly string[], handler: Handler): string {
  const keys = Object.entries({ async: false, ...handler }).sort(([a], [b]) => (a < b ? -1 : 1));
  const identity = { event_name: eventOf(list), hooks: [Object.fromEntries(keys)] };
  return `sha256:${hash('sha256', JSON.stringify(identity))}`;
}

/** Returns the trust entries for hooks that are already in `table`. */
export function computeTrust(
  hooks: readonly Setting[],
  table: Table,
  environment: NodeJS.ProcessEnv,
): Setting[] {
  return hooks.map((hook) => {
    const { file, path, value } = hook;
    const index = (valueAt(table, path) as unknown[]).findIndex((group) => isSame(group, value));
    const key = keyOf(file, path, `${index}:0`, environment);
    return trustSetting(file, key, hashOf(path, handlerOf(value)));
  });
}

/**
 * Returns the trust entries for a changed or added hook, without starting Codex. Setup had Codex
 * confirm the present entries, so one that `hashOf` reproduces shows both how Codex names this
 * file, and that it hashes a hook as `hashOf` does. Undefined without such an entry.
 */
export function renewTrust(hook: Setting, index: number, table: Table): Setting[] | undefined {
  const { file, path, value } = hook;
  const replaced = (valueAt(table, path) as unknown[] | undefined)?.[index];
  const [{ position: toolPosition, ...toolHandler } = { position: '', command: '' }] =
    halodHooks(table);
  const proof =
    replaced === undefined
      ? { list: HOOKS, position: toolPosition, handler: toolHandler }
      : { list: path, position: `${index}:0`, handler: handlerOf(replaced) };
  const names = [...new Set(namesOf(file))].filter((name) => {
    const entry = valueAt(table, [...TRUST, `${name}:${eventOf(proof.list)}:${proof.position}`]);
    const expected = hashOf(proof.list, proof.handler);
    return isTable(entry) && entry['enabled'] !== false && entry['trusted_hash'] === expected;
  });
  if (names.length === 0) return undefined;
  const digest = hashOf(path, handlerOf(value));
  return names.map((name) => trustSetting(file, `${name}:${eventOf(path)}:${index}:0`, digest));
}

function handlerOf(group: unknown): Handler {
  return handlersOf(group)[0] as Handler;
}

function trustSetting(file: string, key: string, digest: string): Setting {
  return { file, path: [...TRUST, key], value: { trusted_hash: digest } };
}

/**
 * Queries the installed Codex for each hook's hash, which also proves that it loads the hook, and
 * otherwise computes it. The hooks' settings must already be written.
 */
export async function trustHooks(
  hooks: readonly Setting[],
  environment: NodeJS.ProcessEnv,
  clock: Clock,
): Promise<HookTrust> {
  const listed = await listHooks(environment, clock);
  const settings: Setting[] = [];
  let isVerified = true;
  for (const hook of hooks) {
    const own = listed?.find(({ command }) => command === handlerOf(hook.value).command);
    if (own !== undefined) settings.push(trustSetting(hook.file, own.key, own.currentHash));
    else settings.push(...computeTrust([hook], await readTable(hook.file), environment));
    isVerified &&= own !== undefined;
  }
  if (isVerified) return { settings };
  const why = listed ? 'Codex does not load the hook' : 'cannot run codex to verify the hook';
  return { settings, warning: `${why}: check that /hooks in Codex shows it as active` };
}

function startAppServer(env: NodeJS.ProcessEnv): ChildProcessByStdio<Writable, Readable, null> {
  const stdio: ['pipe', 'pipe', 'ignore'] = ['pipe', 'pipe', 'ignore'];
  if (process.platform !== 'win32') return spawn('codex', ['app-server'], { env, stdio });
  // npm installs `codex.cmd`, which needs a shell. That must not prefer a project's own `codex`.
  const withoutProject = { ...env, NoDefaultCurrentDirectoryInExePath: '1' };
  return spawn('codex app-server', { env: withoutProject, stdio, shell: true, windowsHide: true });
}

/**
 * Requests the list of hooks from `codex app-server`. Undefined if Codex is not installed, too old
 * to list its hooks, or too slow.
 */
async function listHooks(env: NodeJS.ProcessEnv, clock: Clock): Promise<Listed[] | undefined> {
  // Without a PATH in `env`, Node would search a default one.
  if (env['PATH'] === undefined) return undefined;
  const child = startAppServer(env);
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
      const { id, result } = fromJson<{ id: unknown; result: { data: { hooks: Listed[] }[] } }>(
        line,
      );
      if (id === 2) return result.data.flatMap(({ hooks }) => hooks);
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
