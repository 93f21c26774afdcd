/** Finds out which HTTP front end the servers of a run used. */
import { closeSync, openSync, readdirSync, readSync } from 'node:fs';
import { join } from 'node:path';
import type { ChosenFront } from '#http/front/choose-front.js';

export type FrontEnd = ChosenFront['kind'];

/** A server logs its front end in one of its first lines, and the log of a soak can be large. */
const LOG_HEAD_BYTES = 16 * 1024;
const FRONT_FIELD = /"front":"(native|portable)"/;

/**
 * Reads the servers' logs in the run's directory, which sends them no request and also works after
 * they have stopped. Undefined if no server ran, or if its log level hides the line.
 */
export function loggedFrontEnd(directory: string): FrontEnd | undefined {
  for (const name of readdirSync(directory)) {
    if (!name.endsWith('.log')) continue;
    const front = FRONT_FIELD.exec(headOf(join(directory, name)))?.[1];
    if (front !== undefined) return front as FrontEnd;
  }
  return undefined;
}

function headOf(file: string): string {
  const head = Buffer.alloc(LOG_HEAD_BYTES);
  const handle = openSync(file, 'r');
  try {
    return head.toString('utf8', 0, readSync(handle, head));
  } finally {
    closeSync(handle);
  }
}
