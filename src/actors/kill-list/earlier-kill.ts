/**
 * Describes what a kill did to its target's earlier kill. `halo kill` and the console both use this
 * file, so it imports only such files.
 */
import { administratorsKill, type ListedEntry } from './cause-text.js';

/** The fields of an entry that describe a kill to an administrator. */
export interface DescribedKill {
  readonly by: string;
  readonly reason: string;
  readonly expiresAt?: string | undefined;
}

/** The fields of a kill's response that concern the earlier kill. */
export interface KillOutcome {
  readonly entry: ListedEntry;
  readonly outcome?: string | undefined;
  readonly replaced?: DescribedKill | undefined;
}

/** Whether the first kill ends after the second. */
export function endsLater(
  one: Pick<DescribedKill, 'expiresAt'>,
  other: Pick<DescribedKill, 'expiresAt'>,
): boolean {
  if (other.expiresAt === undefined) return false;
  return one.expiresAt === undefined || Date.parse(one.expiresAt) > Date.parse(other.expiresAt);
}

/** Undefined if the target had no kill. */
export function earlierKillSentence({ entry, outcome, replaced }: KillOutcome): string | undefined {
  const kill = administratorsKill(entry) ?? entry;
  if (outcome === 'kept') return `It was already killed ${described(kill)}, and that kill stays.`;
  if (replaced === undefined) return undefined;
  const verb = endsLater(replaced, kill) ? 'shortens' : 'extends';
  return `It was already killed ${described(replaced)}, and this ${verb} that kill.`;
}

function described({ by, reason, expiresAt }: DescribedKill): string {
  return `${expiresAt === undefined ? 'permanently' : `until ${expiresAt}`} by ${by} (${reason})`;
}
