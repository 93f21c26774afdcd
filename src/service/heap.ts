/** The heap limit of each thread in a process. */
import { totalmem } from 'node:os';
import type { ThreadCounts } from '../runtime/threads/placement.js';

/** What is left for the main thread, buffers outside heaps, and the system. */
const HEAPS_SHARE = 0.75;
/** Below, a thread could not load; above, a collection would take longer than anybody waits. */
const HEAP_MIN_MIB = 256;
const HEAP_MAX_MIB = 4_096;
const BYTES_PER_MIB = 1_048_576;

/**
 * The limit of each thread's heap, so that one that leaks dies by itself and is replaced, before
 * the kernel kills the whole process for the memory of the machine or of the container.
 */
export function threadHeapMaxMib(memoryBytes: number, { front, actors }: ThreadCounts): number {
  const share = Math.floor((memoryBytes * HEAPS_SHARE) / BYTES_PER_MIB / (front + actors));
  return Math.min(HEAP_MAX_MIB, Math.max(HEAP_MIN_MIB, share));
}

/** What this process may use: the machine's memory, or less where a container says so. */
export function usableMemoryBytes(): number {
  const constrained = process.constrainedMemory();
  return constrained > 0 ? Math.min(totalmem(), constrained) : totalmem();
}
