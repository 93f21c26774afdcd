/**
 * Handles a special case of `halo audit redo`: among the changes to repeat is a kill or
 * deprovisioning (a "block") of the user who holds the only admin token. The token stops working at
 * that block, so the holder's changes are rewritten to end with it. Pure.
 */
import { operation } from '#client/api/operations.js';
import {
  endsRestriction,
  type Redo,
  type RedoCall,
  type Repeat,
  requestAt,
} from '#storage/writes/redo.js';

/**
 * How long a repeated kill lasts if the original has ended. It must outlast the request, because a
 * kill that has already expired is rejected.
 */
const BRIEF_KILL_MS = 5_000;

function isPut(call: RedoCall): boolean {
  return requestAt(call, 0).method === 'PUT';
}

/**
 * Whether repeating a change blocks its user, even briefly. An expired kill counts as a grant, but
 * it is repeated as a kill and a lift.
 */
export function blocksUser({ grants, calls }: Repeat): boolean {
  return !grants || calls.some(isPut);
}

function concernsKill({ calls }: Repeat): boolean {
  const list = operation('GET /api/v1/kill-list').url;
  return calls.some((call) => requestAt(call, 0).url.startsWith(`${list}/`));
}

function namesDeactivation(call: RedoCall): boolean {
  return requestAt(call, 0).url.endsWith('cause=deactivation');
}

function repeatsDeactivation({ calls }: Repeat): boolean {
  return calls.some((call) => isPut(call) && namesDeactivation(call));
}

/** Leaves out each deactivation that ended while an administrator's kill went on. */
function withoutEndedDeactivations(changes: readonly Repeat[]): Repeat[] {
  const end = changes.findLastIndex((one) => one.stillForbids && one.calls.some(namesDeactivation));
  return changes.filter((one, at) => at > end || !repeatsDeactivation(one));
}

function isAdministratorsKill(redo: Repeat): boolean {
  return blocksUser(redo) && !repeatsDeactivation(redo);
}

/**
 * Replaces the holder's changes, in their order, with what one token can do. The token stops at the
 * first block, so only one is repeated: the one that still applies, or else one that has ended.
 * `clockAheadMs` is how far the storage clock is ahead of this machine's.
 */
export function withOneBlock(holderChanges: readonly Repeat[], clockAheadMs: number): Redo[] {
  const before = holderChanges.slice(0, holderChanges.findIndex(blocksUser));
  const killChanges = withoutEndedDeactivations(holderChanges.filter(concernsKill));
  const statusChanges = holderChanges.filter((redo) => !concernsKill(redo));
  const deprovisioning = statusChanges.findLast(blocksUser);
  // A kill can have several causes. A deactivation never expires, so it is the one to repeat.
  const active = killChanges.slice(killChanges.findLastIndex(endsRestriction) + 1);
  const kill = active.findLast(repeatsDeactivation) ?? killChanges.findLast(blocksUser);
  const isKilled = kill !== undefined && active.includes(kill);
  const others = isKilled && repeatsDeactivation(kill) ? active.filter(isAdministratorsKill) : [];
  if (deprovisioning !== undefined && deprovisioning === statusChanges.at(-1)) {
    return [...before, ...(isKilled ? [omitted(kill)] : []), deprovisioning];
  }
  const last = kill === undefined ? [] : [isKilled ? kill : briefly(kill, clockAheadMs)];
  const skipped = [...(deprovisioning ? [deprovisioning] : []), ...others];
  return [...before, ...skipped.map(omitted), ...last];
}

/** Turns a block that cannot be repeated into a report. */
function omitted({ target, what }: Repeat): Redo {
  const advice = 'would stop this token before the redo is complete: redo with another token';
  return { target, what, advice, needsAcceptance: true };
}

/** Repeats an ended kill, which still voids mandates, as one that expires and so needs no lift. */
function briefly(kill: Repeat, clockAheadMs: number): Repeat {
  const calls = kill.calls.filter(isPut).map((call) => (nowMs: number) => {
    const request = requestAt(call, nowMs);
    const expiresAt = new Date(nowMs + clockAheadMs + BRIEF_KILL_MS).toISOString();
    return { ...request, body: { ...request.body, expiresAt } };
  });
  const advice = `done; this token works again in ${BRIEF_KILL_MS / 1000} s, when the kill expires`;
  return { ...kill, calls, advice };
}
