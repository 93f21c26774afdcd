/** Ends a hook that is still running when its client is about to give up and run the tool. */
import type { Clock } from '#runtime/time/clock.js';

/** Longer than the longest wait for an approver, and shorter than any timeout that setup writes. */
const HOOK_MS_MAX = 570_000;
const EXIT_BLOCKED = 2;

/** Each step has a deadline of its own, but two waits in a row can exceed the client's. */
export function blockAtDeadline(clock: Clock, exit: (code: number, message: string) => void): void {
  const message = 'Halos blocked this call, which it could not check in time. Try it again.\n';
  clock.schedule(() => exit(EXIT_BLOCKED, message), HOOK_MS_MAX);
}
