/** The overview's check of the daily backup. */
import type { View } from '#http/schema/view.js';
import { HOUR_MS } from '#runtime/time/units.js';
import { BACKUP_STATUS_FILE, type BackupStatus, readBackupStatus } from '../backup-status.js';
import type { OverviewContext } from './context.js';
import type { overviewProblem } from './schemas.js';

declare module '#http/routes/route.js' {
  interface RouteContext {
    /** Only `halo up` with the file backend has one. */
    readonly backupStatusFile: string | undefined;
  }
}

type Problem = View<typeof overviewProblem>;

/** The timeout of halos-backup.service. */
const RUN_MAX_MS = 4 * HOUR_MS;
/** A day has up to 25 hours. */
const AGE_MAX_MS = 25 * HOUR_MS + RUN_MAX_MS;
const TURN_OFF = `If you have turned backups off, delete ${BACKUP_STATUS_FILE}.`;

export async function checkBackups({
  backupStatusFile,
  clock,
}: OverviewContext): Promise<{ problems: Problem[] }> {
  const status = backupStatusFile ? await readBackupStatus(backupStatusFile) : undefined;
  return { problems: status === undefined ? [] : backupProblems(status, clock.wallMs()) };
}

export function backupProblems(status: BackupStatus, nowMs: number): Problem[] {
  const { succeededAtMs, unfinishedSinceMs = nowMs } = status;
  const last =
    succeededAtMs === undefined
      ? 'No complete backup is known.'
      : `The last complete backup is from ${new Date(succeededAtMs).toISOString()}.`;
  const failure = nowMs - unfinishedSinceMs > RUN_MAX_MS ? 'it did not finish' : status.failure;
  if (failure !== undefined) {
    return [
      {
        code: 'backup_failed',
        severity: 'warning',
        title: 'The daily backup failed',
        detail: `Cause: ${failure.replace(/\.$/, '')}. ${last}`,
        nextStep: `Fix the cause, and run \`systemctl start halos-backup\`. ${TURN_OFF}`,
      },
    ];
  }
  // A time in the future, from a wrong clock, must not hide a timer that has stopped.
  if (Math.abs(nowMs - (succeededAtMs ?? nowMs)) <= AGE_MAX_MS) return [];
  return [
    {
      code: 'backup_overdue',
      severity: 'warning',
      title: 'The daily backup is overdue',
      detail: last,
      nextStep: `Check \`systemctl status halos-backup.timer halos-backup\`. ${TURN_OFF}`,
    },
  ];
}
