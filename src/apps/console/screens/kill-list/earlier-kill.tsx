/** The kill dialog's notices for a target that is already killed. */

import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { administratorsKill, isDeactivated } from '#actors/kill-list/cause-text.js';
import { endsLater, type KillOutcome } from '#actors/kill-list/earlier-kill.js';
import type { KillEntry, ListVersion } from '../../api/types.js';
import { nowMs } from '../../clock.js';
import { Notice } from '../../components/layout.js';
import { Time } from '../../components/time.js';

function End({ expiresAt }: { readonly expiresAt?: string | undefined }): VNode {
  if (expiresAt === undefined) return <>It lasts until it is lifted.</>;
  return (
    <>
      It ends <Time at={expiresAt} />.
    </>
  );
}

interface AlreadyKilledProps {
  readonly entry: KillEntry;
  /** The list that has the entry. */
  readonly list: ListVersion;
  /** The duration of the new kill; 0 if it lasts until it is lifted. */
  readonly seconds: number;
}

/**
 * Shows the existing kill in the form. If it ends later than the new one, this adds the checkbox
 * `shorten`, whose value is the list's version, so that a newer kill is never shortened.
 */
export function AlreadyKilled({ entry, list, seconds }: AlreadyKilledProps): VNode {
  // The list reloads while the dialog is open, but a choice covers only the kill that it was for.
  const [seen] = useState(`${list.epoch}.${list.version}`);
  const expiresAt = seconds ? new Date(nowMs() + seconds * 1000).toISOString() : undefined;
  const kill = administratorsKill(entry);
  if (kill === undefined) {
    return (
      <Notice tone="info" title="Already killed, because SCIM has deactivated the user">
        Your kill is a separate cause, which a reactivation does not end.
      </Notice>
    );
  }
  const isLonger = endsLater(kill, { expiresAt });
  return (
    <Notice tone={isLonger ? 'warning' : 'info'} title={`Already killed by ${kill.by}`}>
      <p>Reason: {kill.reason}</p>
      <p>
        <End expiresAt={kill.expiresAt} /> {isLonger && 'It stays unless you shorten it.'}
      </p>
      {isDeactivated(entry.causes) && <p>SCIM has also deactivated the user.</p>}
      {isLonger && (
        <div class="choices single">
          <label>
            <input type="checkbox" name="shorten" value={seen} /> Shorten it to the duration above
          </label>
        </div>
      )}
    </Notice>
  );
}

interface ResultProps {
  readonly killed: KillOutcome;
}

/** Reports in the dialog's result whether the earlier kill was kept, shortened or extended. */
export function EarlierKillNotice({ killed }: ResultProps): VNode | null {
  const { outcome, replaced } = killed;
  const entry = administratorsKill(killed.entry) ?? killed.entry;
  const earlier = outcome === 'kept' ? entry : replaced;
  if (earlier === undefined) return null;
  const change = endsLater(earlier, entry) ? 'was shortened' : 'was extended';
  const title = `The earlier kill by ${earlier.by} ${outcome === 'kept' ? 'stays' : change}`;
  return (
    <Notice tone="info" title={title}>
      <End expiresAt={entry.expiresAt} />
    </Notice>
  );
}
