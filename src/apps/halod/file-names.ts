/** Names in the state directory that a hook needs before the rest of `halod` has loaded. */

/** In `bin`, beside the launcher. */
export const PROGRAM_LINK = 'halod-program';
/** A global npm package disappears together with its version of Node. */
export const PROGRAM_COPY = 'halod.cjs';
/** Short-lived files through which concurrent processes coordinate without the lock. */
export const SCRATCH = 'hook-scratch';

/** FNV-1a. Loading `node:crypto` or `node:zlib` would slow every hook down. */
export function checksum(text: string): number {
  let sum = 0x811c9dc5;
  for (let at = 0; at < text.length; at += 1) sum = Math.imul(sum ^ text.charCodeAt(at), 0x1000193);
  return sum >>> 0;
}
