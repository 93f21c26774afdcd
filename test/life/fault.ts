import { eventually } from '../fixtures/programs/halo-server.js';

/** Generous, because the machine can be busy. Only a failing run waits this long. */
export const WITHIN_MS = 30_000;

/** A broken rule. Shrinking keeps to one `rule`, so that it does not stray to another fault. */
export class Fault extends Error {
  constructor(
    readonly rule: string,
    detail: string,
  ) {
    super(`${rule}: ${detail}`);
  }
}

export async function waitFor(
  what: string,
  condition: () => boolean | Promise<boolean>,
): Promise<void> {
  await eventually(condition, WITHIN_MS, what);
}
