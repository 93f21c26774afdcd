import type { FindingReport } from '#client/secret-findings.js';
import type { RouteContext } from '#http/routes/route.js';
import type { NoteFinding } from './contract.js';
import { findingIdOf } from './ids.js';

declare module '#http/routes/route.js' {
  interface RouteContext {
    /** With every signing key, so that a rotation does not repeat a finding. */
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
