/**
 * Reads and counts hook coverage: which coding agents on each device run the Halos hook. Coverage
 * reports do not expire, so an idle laptop does not show as a gap.
 */

import { type AgentCoverage, COVERAGE_REPORT_KIND, coverageIn } from '#coding-agents/coverage.js';
import { CODING_AGENTS, perAgent } from '#coding-agents/names.js';
import { DEVICE_REPORTER, type FleetSummary, reportKey } from './contract.js';
import type { FleetState } from './state.js';

export function agentsOf({ reports }: FleetState, device: string): AgentCoverage[] {
  const report = reports.get(
    reportKey({ reporter: DEVICE_REPORTER + device, kind: COVERAGE_REPORT_KIND }),
  );
  return report === undefined ? [] : coverageIn(report.data);
}

export class CoverageTally {
  private readonly counts = perAgent(CODING_AGENTS, (agent) => ({
    agent,
    governed: 0,
    unconfirmed: 0,
    notSetUp: 0,
    guarded: 0,
    sandboxed: 0,
  }));
  private unreported = 0;

  /** Counts one device. */
  add(agents: readonly AgentCoverage[]): void {
    if (agents.length === 0) this.unreported += 1;
    for (const { agent, state, sandbox, guard } of agents) {
      if (guard) this.counts[agent].guarded += 1;
      if (sandbox === 'on') this.counts[agent].sandboxed += 1;
      this.counts[agent][state === 'not_set_up' ? 'notSetUp' : state] += 1;
    }
  }

  get totals(): NonNullable<FleetSummary['coverage']> {
    const agents = Object.values(this.counts).filter(
      (one) => one.governed + one.unconfirmed + one.notSetUp > 0,
    );
    return { agents, unreported: this.unreported };
  }
}
