/** The overview's check of the daily backup. */

import { DAY_MS, HOUR_MS } from '#runtime/time/units.js';
import {
  BACKUP_STATUS_FILE,
  type BackupStatus,
  type DailyBackups,
  readBackupStatus,
} from '../backup-status.js';
import type { OverviewContext } from './context.js';
import type { Problem } from './problem-codes.js';

declare module '#http/routes/route.js' {
  interface RouteContext {
    /** Only `halo up` with the file backend has daily backups. */
    readonly dailyBackups: DailyBackups | undefined;
  }
}

/** The timeout of halos-backup.service. */
const RUN_MAX_MS = 4 * HOUR_MS;
/** The age at which a backup is overdue: a day, which has up to 25 hours, and one run. */
const AGE_MAX_MS = 25 * HOUR_MS + RUN_MAX_MS;
/** The time in which a new service must make its first backup. The daily timer runs twice in it. */
const FIRST_WITHIN_MS = 2 * DAY_MS;
const TURN_OFF =
  `If you have turned backups off, delete ${BACKUP_STATUS_FILE}, ` +
  'set HALO_EXPECT_BACKUPS=false in server.env, and restart.';

const MISSING: Problem = {
  code: 'backup_missing',
  severity: 'warning',
  title: 'No daily backup has been made',
  detail:
    'This service is more than two days old, and `halo backup --keep` has verified no backup.',
  nextStep:
    'Run `systemctl enable --now halos-backup.timer`. If you back up in another way, set ' +
    'HALO_EXPECT_BACKUPS=false in server.env, and restart.',
};

export async function checkBackups({
  dailyBackups,
  clock,
}: OverviewContext): Promise<{ problems: Problem[] }> {
  if (dailyBackups === undefined) return { problems: [] };
  const status = (await readBackupStatus(dailyBackups.statusFile)) ?? {};
  return { problems: backupProblems(status, clock.wallMs(), dailyBackups.expectedSinceMs) };
}

export function backupProblems(
  status: BackupStatus,
  nowMs: number,
  expectedSinceMs = nowMs,
): Problem[] {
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
  // A time in the future, from a wrong clock, must not hide a timer that does not run.
  const ageOf = (timeMs: number): number => Math.abs(nowMs - timeMs);
  if (succeededAtMs === undefined) return ageOf(expectedSinceMs) > FIRST_WITHIN_MS ? [MISSING] : [];
  if (ageOf(succeededAtMs) <= AGE_MAX_MS) return [];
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
