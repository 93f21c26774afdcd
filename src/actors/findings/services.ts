/** Gives routes the functions that need the server's keys to identify a secret. */

import type { FindingReport } from '#client/secret-findings.js';
import type { RouteContext } from '#http/routes/route.js';
import { Seal } from '#identity/seal.js';
import type { Random } from '#runtime/random.js';
import type { NoteFinding } from './contract.js';
import { findingIdOf } from './ids.js';

declare module '#http/routes/route.js' {
  interface RouteContext {
    /**
     * Returns a finding's ID under each key, so that it is still recognized after a key rotation.
     */
    readonly findingIds: (report: FindingReport) => NoteFinding['ids'];
    /** Encrypts the fingerprints that are stored with a finding. */
    readonly findingSeal: Seal;
  }
}

export function createFindingServices(thread: {
  readonly findings: {
    readonly current: Uint8Array;
    readonly others: readonly Uint8Array[];
    readonly sealing: readonly Uint8Array[];
  };
  readonly random: Random;
}): Pick<RouteContext, 'findingIds' | 'findingSeal'> {
  const { current, others, sealing } = thread.findings;
  return {
    findingIds: (report) => [
      findingIdOf(report, current),
      ...others.map((key) => findingIdOf(report, key)),
    ],
    findingSeal: new Seal(sealing, thread.random),
  };
}
