/** Shows the causes of a kill, and what a lift has left. */

import type { VNode } from 'preact';
import type { ListedCause } from '#actors/kill-list/cause-text.js';
import type { ResponseOf } from '#client/api/operations.js';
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

/** What still blocks a user after a lift, and how to end it. */
export function StillBlocked({ remaining = [], deprovisioned }: Lifted): VNode {
  return (
    <>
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
    </>
  );
}
