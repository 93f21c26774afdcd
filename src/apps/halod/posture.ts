/**
 * The device's posture, which is the server's verdict on whether its facts meet the policy's rules,
 * and how `halod` prints it.
 */
import type { ResponseOf } from '#client/api/operations.js';

type Verdict = ResponseOf<'GET /api/v1/devices/{id}/posture'>;

/** Values stay plain strings, because a newer server may add some. */
export interface Posture {
  readonly posture: string;
  readonly release: string;
  readonly reasons: Verdict['reasons'];
}

export function postureIn({
  posture,
  release,
  reasons,
}: { readonly [Field in keyof Posture]?: Posture[Field] | undefined }): Posture {
  if (typeof posture !== 'string' || !Array.isArray(reasons)) {
    throw new Error('the response has no posture: check the URL');
  }
  return { posture, release: release ?? 'unknown', reasons };
}

/**
 * Whether the policy has no posture rules. The verdict is then `unknown`, which needs no action.
 */
function hasNoRules({ reasons }: Posture): boolean {
  return reasons.length > 0 && reasons.every(({ code }) => code === 'no_policy');
}

export function postureSummary(verdict: Posture): string {
  if (hasNoRules(verdict)) return 'posture not required.';
  const { posture, reasons } = verdict;
  const texts = reasons.flatMap(({ detail, hint }) => (hint ? [detail, hint] : [detail]));
  return [`posture ${posture}.`, ...texts].join(' ');
}

/** Rows for `halod status`. `note` follows the verdict. */
export function postureRows(verdict: Posture, note: string): Array<readonly [string, string]> {
  if (hasNoRules(verdict)) return [['posture', 'not required']];
  const { posture, release, reasons } = verdict;
  const rows: Array<readonly [string, string]> = [['posture', posture + note]];
  if (release !== 'unknown') rows.push(['release', release]);
  for (const { detail, hint } of reasons) {
    rows.push(['reason', detail]);
    if (hint) rows.push(['hint', hint]);
  }
  return rows;
}
