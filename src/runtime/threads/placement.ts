/** A server's thread counts. Actor contracts determine which thread each actor runs on. */

/** The numbers of HTTP threads (`front`) and actor threads, in addition to the main thread. */
export interface ThreadCounts {
  readonly front: number;
  readonly actors: number;
}

/**
 * Divides the cores among the threads. HTTP threads get half, because parsing and responding take
 * two thirds of a request's time, and actor threads get a quarter. There is at least one of each.
 */
export function defaultThreadCounts(cores: number): ThreadCounts {
  return { front: Math.max(1, Math.floor(cores / 2)), actors: Math.max(1, Math.floor(cores / 4)) };
}
