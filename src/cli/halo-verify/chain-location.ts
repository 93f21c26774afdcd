/** The location of the audit log to verify. */
import { join } from 'node:path';

export type ChainLocation =
  /** An export, or a directory of segments. */
  | { readonly kind: 'path'; readonly path: string }
  /** The data directory of a server, which may be running. */
  | { readonly kind: 'data-dir'; readonly dataDir: string }
  | { readonly kind: 'database'; readonly url: string; readonly insecureTls: boolean };

/** The subdirectory of a data directory that holds the segments. */
const SEGMENTS = 'chain';

/** The file, or the directory of segments. */
export function chainPath(location: Exclude<ChainLocation, { kind: 'database' }>): string {
  return location.kind === 'path' ? location.path : join(location.dataDir, SEGMENTS);
}
