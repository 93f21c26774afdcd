/** Sizes the heap of each server thread from the memory of the machine or container. */

import { totalmem } from 'node:os';
import type { ThreadCounts } from '#runtime/threads/placement.js';

/**
 * The share of memory for all threads' heaps. The rest is left for the main thread, off-heap
 * buffers and the operating system.
 */
const HEAPS_SHARE = 0.75;
/**
 * The bounds of a heap. A smaller one could not load the code, and a larger one has long GC pauses.
 */
const HEAP_MIN_MIB = 256;
const HEAP_MAX_MIB = 4_096;
const BYTES_PER_MIB = 1_048_576;

/**
 * Limits each heap so that a leaking thread dies and is restarted before the kernel's OOM killer
 * ends the whole process.
 */
export function threadHeapMaxMib(memoryBytes: number, { front, actors }: ThreadCounts): number {
  const share = Math.floor((memoryBytes * HEAPS_SHARE) / BYTES_PER_MIB / (front + actors));
  return Math.min(HEAP_MAX_MIB, Math.max(HEAP_MIN_MIB, share));
}

/** The machine's memory, or the container's limit if that is lower. */
export function usableMemoryBytes(): number {
  const constrained = process.constrainedMemory();
  return constrained > 0 ? Math.min(totalmem(), constrained) : totalmem();
}
