/** Samples the free space of a disk, to predict when it is full. */
import { statfs } from 'node:fs/promises';
import { DAY_MS, HOUR_MS } from '#runtime/time/units.js';
import type { DiskSpace } from './contract.js';

/** How long samples are kept. A week evens out weekends. */
const WINDOW_MS = 7 * DAY_MS;
/** A disk is nearly full if it has fewer days left, which is enough notice to get a larger one. */
const DAYS_LEFT_MIN = 14;
/** Below this, one snapshot or another program can fill the disk at any time. */
const FREE_BYTES_MIN = 1024 ** 3;

export type Sample = readonly [atMs: number, freeBytes: number];

/** Returns the free space of a directory's disk, or undefined if it does not exist yet. */
export async function freeBytesOf(directory: string): Promise<number | undefined> {
  const found = await statfs(directory).catch(() => undefined);
  return found && found.bavail * found.bsize;
}

/** Adds a sample an hour. Returns the same list if none is due. */
export function withSample(samples: readonly Sample[], sample: Sample): readonly Sample[] {
  const [nowMs, freeBytes] = sample;
  const [lastMs = -Infinity, lastBytes = freeBytes] = samples.at(-1) ?? [];
  if (Math.abs(nowMs - lastMs) < HOUR_MS) return samples;
  // After the disk was enlarged or cleaned up, earlier samples would hide the growth.
  const wasFreed = freeBytes > 2 * lastBytes;
  const kept = samples.filter(([atMs]) => !wasFreed && atMs < nowMs && nowMs - atMs <= WINDOW_MS);
  return [...kept, sample];
}

/** Describes the disk if it is nearly full, and otherwise returns undefined. */
export function nearlyFull(
  name: string,
  samples: readonly Sample[],
  [nowMs, freeBytes]: Sample,
): DiskSpace | undefined {
  const [firstMs = nowMs, firstBytes = freeBytes] = samples[0] ?? [];
  const watchedMs = nowMs - firstMs;
  const isShrinking = watchedMs >= HOUR_MS && firstBytes > freeBytes;
  const daysLeft = (freeBytes / (firstBytes - freeBytes)) * (watchedMs / DAY_MS);
  // A few busy hours are no trend.
  const isSoon = isShrinking && watchedMs >= DAY_MS && daysLeft < DAYS_LEFT_MIN;
  if (!isSoon && freeBytes >= FREE_BYTES_MIN) return undefined;
  return { name, freeBytes, ...(isShrinking && { daysLeft }) };
}
