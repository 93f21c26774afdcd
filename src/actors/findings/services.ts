/** Gives routes `findingIds`, which computes a finding's IDs with the server's keys. */

import type { FindingReport } from '#client/secret-findings.js';
import type { RouteContext } from '#http/routes/route.js';
import type { NoteFinding } from './contract.js';
import { findingIdOf } from './ids.js';

declare module '#http/routes/route.js' {
  interface RouteContext {
    /**
     * Returns a finding's ID under each key, so that it is still recognized after a key rotation.
     */
    readonly findingIds: (report: FindingReport) => NoteFinding['ids'];
  }
}

export function createFindingServices(thread: {
  readonly findings: { readonly current: Uint8Array; readonly others: readonly Uint8Array[] };
}): Pick<RouteContext, 'findingIds'> {
  const { current, others } = thread.findings;
  return {
    findingIds: (report) => [
      findingIdOf(report, current),
      ...others.map((key) => findingIdOf(report, key)),
    ],
  };
}
