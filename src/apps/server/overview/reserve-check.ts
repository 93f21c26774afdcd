/**
 * The overview's problems about the file backend's disk reserve, which is space that is set aside
 * so that kills can still be written on a full disk.
 */

import type { ReserveStatus } from '#storage/disk-reserve.js';
import type { Problem } from './problem-codes.js';

const MEBIBYTE = 1024 * 1024;

export function reserveProblems(status: ReserveStatus | null): Problem[] {
  if (status === null) return [];
  const { bytes, wantedBytes, isDiskFull, fault } = status;
  const left = (Math.floor((10 * bytes) / MEBIBYTE) / 10).toFixed(1);
  const held = `The reserve has ${left} of ${wantedBytes / MEBIBYTE} MiB`;
  if (isDiskFull) {
    return [
      {
        code: 'disk_full',
        severity: 'critical',
        title: 'The disk of the data directory is full',
        detail: `Only kills, revocations and retention are written. ${held} left for them.`,
        nextStep: 'Add or free up space. Service resumes automatically.',
      },
    ];
  }
  if (bytes >= wantedBytes) return [];
  const cause = fault === undefined ? '' : ` (${fault})`;
  return [
    {
      code: 'disk_reserve_incomplete',
      severity: 'warning',
      title: 'Too little disk space is reserved for kills',
      detail: `${held}${cause}, so a kill may fail on a full disk.`,
      nextStep: 'Add space, and check that the server can write reserve/ in its data directory.',
    },
  ];
}
