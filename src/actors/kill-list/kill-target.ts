/**
 * Checks the target of `halo kill`: a mistyped name would block nothing but look like a success.
 */

import { type Api, ApiError } from '#command-line/api/api.js';
import { holdsOwnToken } from '#command-line/api/own-token.js';
import { checkName } from '#command-line/api/unknown-name.js';
import { findUnknownUser, unknownUserText } from '#command-line/api/unknown-user.js';
import type { CommandOutput, Output } from '#command-line/program/command.js';
import { printable } from '#command-line/program/console.js';
import { namesInLabel, storedName } from '#summaries/displayed-names.js';
import { intendedKind, KILL_KINDS, patternMistake } from './kinds.js';
import { fetchMarks } from './unmatched-marks.js';

/**
 * The time limit of the checks. On a terminal the kill waits for them, so a frozen replica must not
 * hold them up.
 */
const CHECK_MAX_MS = 4_000;

export interface Target {
  readonly kind: string;
  readonly id: string;
  /** The name as the user typed it, if `id` was derived from it. */
  readonly typed?: string;
}

/** Returns the ID under which a kill is stored, and reports it if the name was typed otherwise. */
export function storedTarget({ kind, id }: Target, { err }: Pick<Output, 'err'>): string {
  const stored = storedName(kind, id);
  const isRespelled = stored.toLowerCase() !== id.toLowerCase();
  if (isRespelled) err(`halo: ${printable(`${id} is the ${kind} ${stored}`)}\n`);
  return stored;
}

/** What looks wrong with a target. `isMistake`: the kill would not stop what was meant. */
interface Doubt {
  readonly text: string;
  readonly isMistake: boolean;
}

const mistake = (text: string): Doubt => ({ text, isMistake: true });
const note = (text: string): Doubt => ({ text, isMistake: false });

/** The kinds whose names only the server's search for unmatched kills can check. */
const CHECKED_AFTERWARD = ['experiment', 'mandate', 'rollout'];

/**
 * Runs the kill. On a terminal, a target that looks wrong needs confirmation, as does the caller's
 * own user. Otherwise the check does not delay the kill, but a mistake fails the command. With
 * `isConfirmed`, it only warns. Rejects with `ApiError` if the user declines.
 */
export async function killChecked(
  api: Api,
  target: Target,
  { err, confirm }: Pick<Output, 'err' | 'confirm'>,
  isConfirmed: boolean,
  kill: () => Promise<CommandOutput>,
): Promise<CommandOutput> {
  const quick = api.limitedTo(CHECK_MAX_MS);
  const report = (doubt: Doubt | undefined): Doubt | undefined => {
    if (doubt !== undefined) err(`halo: ${printable(doubt.text)}\n`);
    return doubt;
  };
  const checked = doubtAbout(quick, target).then(report);
  if (confirm !== undefined && !isConfirmed) {
    const isOwn = target.kind === 'user' && (await holdsOwnToken(quick, target.id));
    if (isOwn) err('halo: this kill stops your own admin token, which then cannot lift it\n');
    if ((await checked) !== undefined || isOwn) {
      if (await confirm('Kill it anyway?')) return kill();
      throw new ApiError('nothing was killed');
    }
  }
  const killed = await kill();
  const doubt = (await checked) ?? report(await unmatchedAfterward(quick, target));
  if (isConfirmed || !doubt?.isMistake) return killed;
  err('halo: the kill is stored, but stops nothing now. If the name is right, add --yes\n');
  return { ...killed, hasFailed: true };
}

async function unmatchedAfterward(api: Api, target: Target): Promise<Doubt | undefined> {
  if (!CHECKED_AFTERWARD.includes(target.kind)) return undefined;
  const detail = (await fetchMarks(api, target)).of(target);
  return detail === undefined
    ? undefined
    : mistake(`unknown ${target.kind} ${target.id}. ${detail}`);
}

async function doubtAbout(api: Api, { kind, id, typed = id }: Target): Promise<Doubt | undefined> {
  if (!KILL_KINDS.includes(kind)) {
    const meant = intendedKind(kind);
    const text = `${kind} is a custom kind; the built-in kinds are ${KILL_KINDS.join(', ')}`;
    return meant === undefined ? note(text) : mistake(`${text}; did you mean ${meant}?`);
  }
  if (kind === 'device' && (await isUnknownDevice(api, id))) {
    return mistake(`no device has the ID ${id}; \`halo devices\` lists them`);
  }
  const ofPattern = patternMistake({ kind, id });
  if (ofPattern !== undefined) return mistake(ofPattern);
  if (kind === 'tool' && namesInLabel(typed).length > 0) {
    return note(
      `this stops every call of ${id}; the kinds program and host stop only one of those`,
    );
  }
  const user = storedName('user', typed);
  if (kind === 'agent' && user !== typed) {
    return note(`this stops ${id} for every user; the kind user stops only ${user}`);
  }
  const namesake = kind === 'tool' ? await capitalizedNamesake(id) : undefined;
  if (namesake !== undefined)
    return note(`this does not stop ${namesake}, which needs its own kill`);
  const unknown = kind === 'user' ? await findUnknownUser(api, id) : undefined;
  if (unknown !== undefined) return mistake(unknownUserText(unknown));
  const { status, warnings: [warning] = [] } = await checkName(api, kind, id);
  if (warning !== undefined) return { text: warning, isMistake: status === 'unknown' };
  // Only a coding agent's own tools, such as `Bash`, have no server.
  const lacksServer = kind === 'tool' && !id.includes('/') && status !== 'known';
  return lacksServer
    ? { text: 'the gateway names a tool as SERVER/TOOL', isMistake: status !== undefined }
    : undefined;
}

/** `Bash` for `bash`. Both are tools of some coding agent, and a kill matches the letter case. */
async function capitalizedNamesake(id: string): Promise<string | undefined> {
  if (!/^[a-z]+$/.test(id)) return undefined;
  const { builtInActionOf } = await import('#coding-agents/hooks/built-in-tools.js');
  const name = id.charAt(0).toUpperCase() + id.slice(1);
  return builtInActionOf(name) === undefined ? undefined : name;
}

/** Whether the server lacks the device. No other error, such as a proxy's 404, prevents a kill. */
async function isUnknownDevice(api: Api, id: string): Promise<boolean> {
  try {
    await api.call('GET /api/v1/devices/{id}', { path: { id } });
    return false;
  } catch (error) {
    return error instanceof ApiError && error.problem.code === 'device_not_found';
  }
}
