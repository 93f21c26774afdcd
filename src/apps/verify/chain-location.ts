/** Where `halo-verify` finds the audit log: in a file, a directory or a database. */

import { join } from 'node:path';

export type ChainLocation =
  /** An export, or a directory of segments. */
  | { readonly kind: 'path'; readonly path: string }
  /** The data directory of a server, which may be running. */
  | { readonly kind: 'data-dir'; readonly dataDir: string }
  | { readonly kind: 'database'; readonly url: string; readonly insecureTls: boolean };

const SEGMENTS = 'chain';

export function chainPath(location: Exclude<ChainLocation, { kind: 'database' }>): string {
  return location.kind === 'path' ? location.path : join(location.dataDir, SEGMENTS);
}
