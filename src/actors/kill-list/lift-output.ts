/** What `halo lift` prints: whether a cause has ended, and what still blocks the target. */

import { ApiError } from '#command-line/api/api.js';
import type { Received } from '#command-line/api/read-response.js';
import type { Output } from '#command-line/program/command.js';
import { printable } from '#command-line/program/console.js';
import { shellWord } from '#command-line/program/shell-word.js';
import { administratorsKill, causesIn, describedCause, type ListedEntry } from './cause-text.js';
import type { KillTarget } from './contract.js';
import type { liftResult } from './schemas.js';

type Lifted = Received<typeof liftResult>;
type Fact = readonly [label: string, text: string];

export interface LiftOutput {
  readonly facts: readonly Fact[];
  readonly sentence: string;
  /** Why the target still has no access, and how to change that. */
  readonly notices: readonly string[];
}

/**
 * Returns whether a lift of this entry would end a deactivation. On a terminal, that needs
 * confirmation, because the kill that was meant may have expired. Rejects if the user declines.
 */
export async function confirmEndOfDeactivation(
  entry: ListedEntry | undefined,
  { err, confirm }: Output,
): Promise<boolean> {
  if (entry === undefined || administratorsKill(entry) !== undefined) return false;
  if (confirm === undefined) return true;
  const causes = causesIn(entry).map(describedCause).join('. ');
  err(`halo: the only cause of this kill is a deactivation. ${printable(causes)}\n`);
  if (await confirm('Let this user back in anyway?')) return true;
  throw new ApiError('nothing was lifted');
}

export function liftOutput(
  { kind, id }: KillTarget,
  value: Lifted,
  endsDeactivation: boolean,
): LiftOutput {
  const { remaining = [], deprovisioned } = value;
  const name = `${kind} ${id}`;
  const place: Fact = ['version', String(value.version)];
  const notices = deprovisioned ? [deprovisionedNotice(id)] : [];
  if (remaining.length > 0) {
    const lifted = value.lifted ? `the administrator’s kill of ${name}` : 'nothing';
    const remains = remaining.map((cause): Fact => ['remains', describedCause(cause)]);
    return {
      facts: [['lifted', lifted], ...remains, place],
      sentence: `Lifted ${lifted}. The user stays killed.`,
      notices: [remainingNotice(name, remaining.map(describedCause)), ...notices],
    };
  }
  if (value.lifted !== false) {
    if (endsDeactivation) notices.unshift(endedDeactivationNotice(id));
    return { facts: [place], sentence: `Lifted the kill of ${name}.`, notices };
  }
  // Report a no-op, or a misspelled name would look lifted while the target stays killed.
  return {
    facts: [['lifted', `nothing: ${name} was not killed`], place],
    sentence: `Nothing was lifted: ${name} was not killed.`,
    notices,
  };
}

function remainingNotice(name: string, causes: readonly string[]): string {
  return (
    `${name} stays killed. ${causes.join('. ')}. To end that, reactivate the user at the ` +
    'identity provider. If the address belongs to someone else, run this command again.'
  );
}

function endedDeactivationNotice(user: string): string {
  return (
    `this lifted a deactivation in SCIM, so user ${user} is no longer blocked. To undo that, ` +
    `run: halo kill user ${shellWord(user)} --reason TEXT`
  );
}

function deprovisionedNotice(user: string): string {
  return (
    `user ${user} has no access, because they are deprovisioned. To end that, reactivate them ` +
    `at the identity provider, or run: halo user reinstate ${shellWord(user)} --reason TEXT`
  );
}
