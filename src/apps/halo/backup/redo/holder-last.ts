/** Orders a redo that has only one admin token, and must kill or deprovision its holder. Pure. */
import { operation } from '#client/api/operations.js';
import {
  endsRestriction,
  type Redo,
  type RedoCall,
  type Repeat,
  requestAt,
} from '#storage/writes/redo.js';

/** Allows for the request's duration, because a kill that has already expired is rejected. */
const BRIEF_KILL_MS = 5_000;

function isPut(call: RedoCall): boolean {
  return requestAt(call, 0).method === 'PUT';
}

/** An expired kill counts as a grant, but it is repeated as a kill and a lift. */
export function blocksUser({ grants, calls }: Repeat): boolean {
  return !grants || calls.some(isPut);
}

function concernsKill({ calls }: Repeat): boolean {
  const list = operation('GET /api/v1/kill-list').url;
  return calls.some((call) => requestAt(call, 0).url.startsWith(`${list}/`));
}

/**
 * Replaces the holder's changes, in their order, with what one token can do. The token stops at the
 * first block, so only one is repeated: the one that still applies, or else one that has ended.
 * `clockAheadMs` is how far the storage clock is ahead of this machine's.
 */
export function withOneBlock(own: readonly Repeat[], clockAheadMs: number): Redo[] {
  const before = own.slice(0, own.findIndex(blocksUser));
  const ofKills = own.filter(concernsKill);
  const ofStatus = own.filter((redo) => !concernsKill(redo));
  const deprovisioning = ofStatus.findLast(blocksUser);
  const kill = ofKills.findLast(blocksUser);
  const isKilled = kill !== undefined && kill === ofKills.at(-1) && !endsRestriction(kill);
  if (deprovisioning !== undefined && deprovisioning === ofStatus.at(-1)) {
    return [...before, ...(isKilled ? [omitted(kill)] : []), deprovisioning];
  }
  const last = kill === undefined ? [] : [isKilled ? kill : briefly(kill, clockAheadMs)];
  return [...before, ...(deprovisioning ? [omitted(deprovisioning)] : []), ...last];
}

function omitted({ target, what }: Repeat): Redo {
  const advice = 'would stop this token before the redo is complete: redo with another token';
  return { target, what, advice, needsAcceptance: true };
}

/** An ended kill still voids mandates. This one expires, so no lift is needed. */
function briefly(kill: Repeat, clockAheadMs: number): Repeat {
  const calls = kill.calls.filter(isPut).map((call) => (nowMs: number) => {
    const request = requestAt(call, nowMs);
    const expiresAt = new Date(nowMs + clockAheadMs + BRIEF_KILL_MS).toISOString();
    return { ...request, body: { ...request.body, expiresAt } };
  });
  const advice = `done; this token works again in ${BRIEF_KILL_MS / 1000} s, when the kill expires`;
  return { ...kill, calls, advice };
}
