/** A bar of usage against a limit. Held amounts are hatched, because they may still be released. */

import type { VNode } from 'preact';
import { amount, type Unit } from '../../text/format.js';

/** `used` includes `held`. */
export interface Usage {
  readonly limit: number;
  readonly used: number;
  readonly held?: number | undefined;
}

const ALERT_AT_DEFAULT = 0.8;

interface Props {
  readonly of: Usage;
  readonly unit: Unit;
  readonly alertAt?: number | undefined;
  /** For a table that has the limit in another column. */
  readonly omitsLimit?: boolean;
}

/** Shows the amounts as text above the bar, so the bar itself is only decorative. */
export function Meter({
  of: { limit, used, held = 0 },
  unit,
  alertAt = ALERT_AT_DEFAULT,
  omitsLimit,
}: Props): VNode {
  const share = limit === 0 ? 1 : used / limit;
  const settled = limit === 0 ? 1 : (used - held) / limit;
  const tone = settled >= 1 ? 'danger' : settled >= alertAt ? 'warning' : 'info';
  const width = (part: number): string => `${(100 * part) / Math.max(limit, used, 1)}%`;
  return (
    <div>
      <div class="spread">
        <span>
          {amount(used, unit)} {!omitsLimit && <span class="muted">of {amount(limit, unit)}</span>}
        </span>
        <span class="muted small number">{Math.floor(share * 100)}%</span>
      </div>
      <div class={`meter ${tone}`}>
        <span style={{ width: width(used - held) }} />
        <span class="reserved" style={{ width: width(held) }} />
      </div>
    </div>
  );
}
