/** The dialog that lifts a kill. */

import type { VNode } from 'preact';
import { administratorsKill, causeToLift, isDeactivated } from '#actors/kill-list/cause-text.js';
import { api } from '../../api/client.js';
import type { KillEntry } from '../../api/types.js';
import type { Action } from '../../components/action.js';
import { Notice } from '../../components/layout.js';
import { lazyCard } from '../../lazy-card.js';
import { Acknowledgments } from './acknowledgments.js';
import { kindLabel } from './actions.js';
import type { Lifted } from './causes.js';
import type { KillList, Target } from './preview.js';

const LazyStillBlocked = lazyCard<Lifted>('kill-list', 'StillBlocked');

/**
 * Returns the action that lifts a kill. `seen` is the list that the user saw, and the lift fails if
 * the target's kill has changed since.
 */
export function lift({ kind, id }: Target, seen: KillList, name = id): Action<Lifted> {
  const entry = seen.entries.find((one) => one.kind === kind && one.id === id);
  const cause = causeToLift(entry);
  return {
    title: 'Lift this kill',
    verb: 'Lift',
    target: [name, kindLabel(kind)],
    effect: liftEffect(entry),
    request: () =>
      api('DELETE /api/v1/kill-list/{kind}/{id}', {
        path: { kind, id },
        query: { cause, seen: `${seen.epoch}.${seen.version}` },
      }),
    done: `Lifted ${cause ? 'one cause of ' : ''}the kill of ${kind} ${name}`,
    headline: headlineOf,
    result: (lifted) => <Acknowledgments of={lifted} />,
  };
}

/** What a lift of this entry does, for the user who is about to confirm it. */
function liftEffect(entry: KillEntry | undefined): string {
  const unless = entry?.kind === 'user' ? ', unless the user is deprovisioned' : '';
  const allowed = `Gateways allow its requests again as soon as they receive the change${unless}.`;
  if (entry === undefined || !isDeactivated(entry.causes)) return allowed;
  const kill = administratorsKill(entry);
  if (kill === undefined) {
    return (
      'SCIM has deactivated the user with this address. Lift the kill only if the address ' +
      'belongs to someone else: its devices and API keys then work again.'
    );
  }
  const remains = 'The user stays killed, because SCIM has deactivated them.';
  return `This ends only the kill by ${kill.by}. ${remains}`;
}

/** The result of a lift. It is green only if nothing blocks the target any longer. */
function headlineOf(lifted: Lifted, message: string): VNode {
  const { remaining, deprovisioned } = lifted;
  if (!remaining && !deprovisioned) return <Notice tone="ok" title={message} />;
  return (
    <Notice tone="warning" title={`The user ${remaining ? 'stays killed' : 'still has no access'}`}>
      <LazyStillBlocked {...lifted} />
    </Notice>
  );
}
