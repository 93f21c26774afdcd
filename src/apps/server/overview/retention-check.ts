/** The overview's checks of audit retention and of free disk space. */

import { type DiskSpace, retention } from '#actors/audit-retention/contract.js';
import type { OverviewContext } from './context.js';
import type { Problem } from './problem-codes.js';
import { reserveProblems } from './reserve-check.js';

/** A disk with less than this many days of space left is a critical problem. */
const URGENT_DAYS = 2;
const MEGABYTE = 1_000_000;

export async function checkRetention({ ask }: OverviewContext): Promise<{ problems: Problem[] }> {
  const [obstacle, disks] = await Promise.all([
    ask(retention).obstacle(),
    ask(retention).fullDisks(),
  ]);
  const problems = disks.map(diskProblem);
  problems.push(...reserveProblems(await ask(retention).reserve()));
  if (obstacle !== null) {
    const title = 'Audit retention is held up';
    problems.push({ code: 'audit_retention_held_up', severity: 'warning', title, ...obstacle });
  }
  return { problems };
}

export function diskProblem({ name, freeBytes, daysLeft }: DiskSpace): Problem {
  const free = `${Math.floor(freeBytes / MEGABYTE).toLocaleString('en-US')} MB are free`;
  const rest =
    daysLeft === undefined ? '' : `, which lasts ${daysText(daysLeft)} at the recent rate`;
  return {
    code: 'disk_nearly_full',
    severity: (daysLeft ?? Infinity) < URGENT_DAYS ? 'critical' : 'warning',
    title: `The disk of ${name} is nearly full`,
    detail: `${free}${rest}.`,
    nextStep: 'Add space, or set --audit-archive-after and --audit-delete-after to keep less.',
  };
}

function daysText(days: number): string {
  if (days < 1) return 'less than a day';
  return days < 2 ? 'about a day' : `about ${Math.floor(days)} days`;
}
