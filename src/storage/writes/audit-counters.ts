/** Two audit log numbers that all threads of a process share; see `thread-recorder.ts`. */

/** The index of the count of enqueued batches. */
export const ENQUEUED = 0;
/** The index of a flag that is 1 while audit events may be recorded. */
export const ALLOWED = 1;
const SHARED_NUMBERS = 2;

export function sharedEvidenceNumbers(): Int32Array {
  return new Int32Array(new SharedArrayBuffer(SHARED_NUMBERS * Int32Array.BYTES_PER_ELEMENT));
}
