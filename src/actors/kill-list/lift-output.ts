/** What `halo lift` prints: whether a cause has ended, and what still blocks the target. */
import type { Received } from '#command-line/api/read-response.js';
import { describedCause } from './cause-text.js';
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

export function liftOutput({ kind, id }: KillTarget, value: Lifted): LiftOutput {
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

function deprovisionedNotice(user: string): string {
  return (
    `user ${user} has no access, because they are deprovisioned. To end that, reactivate them ` +
    `at the identity provider, or run: halo user reinstate ${user} --reason TEXT`
  );
}
