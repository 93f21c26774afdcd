/** Two audit log numbers that all threads of a process share; see `thread-recorder.ts`. */

/** Where each number stands. */
export const ENQUEUED = 0;
/** 1: events may be recorded. */
export const ALLOWED = 1;
const SHARED_NUMBERS = 2;

/** The memory that all threads of a process share. */
export function sharedEvidenceNumbers(): Int32Array {
  return new Int32Array(new SharedArrayBuffer(SHARED_NUMBERS * Int32Array.BYTES_PER_ELEMENT));
}
