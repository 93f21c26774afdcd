/**
 * Decides which keys of a profile apply on this machine. A profile holds the settings that an
 * organization gives to its coding agents.
 *
 * Neither the server nor the cache is trusted, so every key is validated. A value that is not safe
 * in itself needs the machine's consent (`consent.ts`), and must not loosen its managed settings.
 */

import type { ProfileAgent } from '#coding-agents/names.js';
import {
  type Entry,
  entriesOf,
  type Problem,
  problemText,
  type Settings,
} from '#coding-agents/profiles/entries.js';
import { type Merged, mergeLayers, tighten } from '#coding-agents/profiles/merge.js';
import { PROFILE_PARTS } from '#coding-agents/registry/profile.js';
import type { Consent } from './consent.js';

export interface Accepted {
  readonly entries: readonly Entry[];
  /** One for each key that was left out. */
  readonly problems: readonly string[];
}

/**
 * Returns the entries that apply. With `managed`, the machine's own settings, they are only those
 * that tighten these.
 */
export function acceptProfile(
  client: ProfileAgent,
  settings: unknown,
  consent: Consent,
  managed?: Settings,
): Accepted {
  const valid = entriesOf(client, settings);
  const problems: Problem[] = [...valid.problems];
  const allowed = valid.entries.filter((entry) => {
    const message = obstacleOf(client, entry, consent, managed ?? {});
    if (message !== undefined) problems.push({ path: entry.path, message });
    return message === undefined;
  });
  const merged =
    managed === undefined
      ? mergeLayers([{ name: 'the profile', entries: allowed }])
      : tightenWithImplied(client, managed, 'this machine’s managed settings', allowed);
  return {
    entries: merged.entries,
    problems: [...problems, ...merged.problems].map((problem) => problemText(client, problem)),
  };
}

/** Returns why an entry cannot apply, or undefined if it can. */
function obstacleOf(
  client: ProfileAgent,
  { path, value, rule }: Entry,
  consent: Consent,
  managed: Settings,
): string | undefined {
  if (rule.isSafe(value)) return undefined;
  if (!consent.allows(client, path)) return consent.requirement;
  const lock = rule.lockedBy?.find((key) => (managed[key] ?? false) !== false);
  return lock && `would loosen ${lock} in this machine’s managed settings`;
}

/** Like `tighten`. A key that conflicts with `own` is left out together with what it implies. */
export function tightenWithImplied(
  client: ProfileAgent,
  own: Settings,
  owner: string,
  entries: readonly Entry[],
): Merged {
  const { problems } = tighten(own, owner, entries);
  const kept = entries.filter((entry) => !problems.some(({ path }) => path === entry.path));
  return { entries: tighten(own, owner, withImplied(client, kept, own)).entries, problems };
}

/** Adds the switches without which a restriction would not hold, unless the profile sets them. */
function withImplied(
  client: ProfileAgent,
  entries: readonly Entry[],
  own: Settings,
): readonly Entry[] {
  const find = (key: string) => entries.find(({ path }) => path.join('.') === key);
  const implied = PROFILE_PARTS[client].impliedBy?.((key) => find(key)?.value, own);
  const added = entriesOf(client, implied).entries;
  return [...entries, ...added.filter(({ path }) => find(path.join('.')) === undefined)];
}
