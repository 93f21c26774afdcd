/** Shows the causes of a kill, what a lift will end, and what it has left. */

import type { VNode } from 'preact';
import {
  administratorsKill,
  causesIn,
  isDeactivated,
  type ListedCause,
} from '#actors/kill-list/cause-text.js';
import type { ResponseOf } from '#client/api/operations.js';
import type { KillEntry } from '../../api/types.js';
import { Notice } from '../../components/layout.js';
import { Day } from '../../components/time.js';

export type Lifted = ResponseOf<'DELETE /api/v1/kill-list/{kind}/{id}'>;

/** Each cause's reason and author. A cause's end is shown only if it is not the kill's. */
export function Causes({ of: causes }: { readonly of: readonly ListedCause[] }): VNode {
  return (
    <>
      {causes.map(({ type, reason, by, expiresAt }) => (
        <div key={`${type}/${reason}`}>
          {reason}
          <div class="muted small">
            {type === 'deactivation' ? 'deactivated by' : 'by'} {by}
            {causes.length > 1 && expiresAt !== undefined && (
              <>
                , until <Day at={expiresAt} />
              </>
            )}
          </div>
        </div>
      ))}
    </>
  );
}

/** What a lift of this entry does, for the user who is about to confirm it. */
export function liftEffect(entry: KillEntry | undefined): string {
  const unless = entry?.kind === 'user' ? ', unless the user is deprovisioned' : '';
  const allowed = `Gateways allow its requests again as soon as they receive the change${unless}.`;
  if (entry === undefined || !isDeactivated(causesIn(entry))) return allowed;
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
export function LiftHeadline(props: { readonly lifted: Lifted; readonly message: string }): VNode {
  const { remaining = [], deprovisioned } = props.lifted;
  if (remaining.length === 0 && !deprovisioned) return <Notice tone="ok" title={props.message} />;
  const state = remaining.length > 0 ? 'stays killed' : 'still has no access';
  return (
    <Notice tone="warning" title={`The user ${state}`}>
      {remaining.length > 0 && (
        <>
          <Causes of={remaining} />
          <p>
            To end that, reactivate the user at the identity provider. If the address belongs to
            someone else, lift the kill again.
          </p>
        </>
      )}
      {deprovisioned && (
        <p>
          They are deprovisioned, which no lift ends. Reactivate them at the identity provider, or
          reinstate them on their page.
        </p>
      )}
    </Notice>
  );
}
