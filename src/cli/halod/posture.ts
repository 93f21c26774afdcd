/** The server's verdict on this device, and how it is shown. */

interface Reason {
  readonly code: string;
  readonly detail: string;
  readonly fact?: string;
  readonly hint?: string;
}

/** Values stay plain strings, because a newer server may add some. */
export interface Posture {
  readonly posture: string;
  readonly release: string;
  readonly reasons: readonly Reason[];
}

export function postureIn({ posture, release, reasons }: Partial<Posture>): Posture {
  if (typeof posture !== 'string' || !Array.isArray(reasons)) {
    throw new Error('the response has no posture: check the URL');
  }
  return { posture, release: release ?? 'unknown', reasons };
}

export function postureSummary({ posture, reasons }: Posture): string {
  const texts = reasons.flatMap(({ detail, hint }) => (hint ? [detail, hint] : [detail]));
  return [`posture ${posture}.`, ...texts].join(' ');
}

/** Rows for `halod status`. `note` follows the verdict. */
export function postureRows(
  { posture, release, reasons }: Posture,
  note: string,
): Array<readonly [string, string]> {
  const rows: Array<readonly [string, string]> = [['posture', posture + note]];
  if (release !== 'unknown') rows.push(['release', release]);
  for (const { detail, hint } of reasons) {
    rows.push(['reason', detail]);
    if (hint) rows.push(['hint', hint]);
  }
  return rows;
}
