/** Names in the state directory that a hook needs before the rest of `halod` has loaded. */

/** The link to the installed `halod`. It is in `bin`, next to the launcher. */
export const PROGRAM_LINK = 'halod-program';
/** The link to the Node with which the launcher runs `halod`. */
export const NODE_LINK = 'halod-node';
/**
 * The launcher's fallback copy, because a global npm package disappears with its version of Node.
 */
export const PROGRAM_COPY = 'halod.cjs';
/**
 * The folder of short-lived files through which concurrent processes coordinate without the lock.
 */
export const SCRATCH = 'hook-scratch';

/** Computes FNV-1a. Loading `node:crypto` or `node:zlib` would slow every hook down. */
export function checksum(text: string): number {
  let sum = 0x811c9dc5;
  for (let at = 0; at < text.length; at += 1) sum = Math.imul(sum ^ text.charCodeAt(at), 0x1000193);
  return sum >>> 0;
}
