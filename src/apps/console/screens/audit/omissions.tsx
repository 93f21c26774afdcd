/** A notice of the audit records that a search or an export could not include, and why. */

import type { VNode } from 'preact';
import type { Omission } from '../../api/types.js';
import { Notice } from '../../components/layout.js';

const CAUSES: Readonly<Record<Omission['cause'], string>> = {
  archived: 'are archived. Choose a period to include them',
  moved: 'are in archives that were moved elsewhere',
  deleted: 'were deleted by retention',
  missing: 'are in archives that the server cannot find or read',
  damaged: 'are in damaged archives',
};

const timeText = (at: string): string =>
  new Date(at).toLocaleString(undefined, { dateStyle: 'medium', timeStyle: 'short' });

function sentenceOf({ from, to, firstAt, lastAt, cause }: Omission): string {
  const start = firstAt === undefined ? '' : `from ${timeText(firstAt)} `;
  return `Records ${from} to ${to}, ${start}until ${timeText(lastAt)}, ${CAUSES[cause]}.`;
}

export function Omissions({ title, of }: { title: string; of: readonly Omission[] }): VNode | null {
  if (of.length === 0) return null;
  return (
    <Notice tone={of.some(({ cause }) => cause === 'damaged') ? 'danger' : 'warning'} title={title}>
      {of.map((one) => (
        <p key={one.from}>{sentenceOf(one)}</p>
      ))}
    </Notice>
  );
}
