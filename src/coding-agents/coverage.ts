/** How a device reports which of its coding agents run their hook, and which are sandboxed. */
import { CODING_AGENTS, type CodingAgent } from './names.js';

/** A kind of fleet report. Servers of any release store it. */
export const COVERAGE_REPORT_KIND = 'halod.agents';

export const COVERAGE_STATES = ['governed', 'unconfirmed', 'not_set_up'] as const;
export type CoverageState = (typeof COVERAGE_STATES)[number];

/** With `unavailable`, it is turned on, but cannot start. */
export const SANDBOX_STATES = ['on', 'off', 'unavailable'] as const;
export type SandboxState = (typeof SANDBOX_STATES)[number];

export interface AgentCoverage {
  readonly agent: CodingAgent;
  readonly state: CoverageState;
  readonly version?: string;
  readonly sandbox?: SandboxState;
}

const VERSION = /^[!-~]{1,64}$/;

export function coverageFacts(
  agents: readonly (Omit<AgentCoverage, 'version'> & { readonly version: string | null })[],
): Record<string, string | null> {
  return Object.fromEntries(
    agents.flatMap(({ agent, state, version, sandbox = null }) => [
      [agent, state],
      [`${agent}.version`, version],
      [`${agent}.sandbox`, sandbox],
    ]),
  );
}

/** Ignores what it does not know, because a device can report anything. */
export function coverageIn(facts: Readonly<Record<string, unknown>>): AgentCoverage[] {
  return CODING_AGENTS.flatMap((agent) => {
    const state = COVERAGE_STATES.find((one) => one === facts[agent]);
    if (state === undefined) return [];
    const version = facts[`${agent}.version`];
    const sandbox = SANDBOX_STATES.find((one) => one === facts[`${agent}.sandbox`]);
    return {
      agent,
      state,
      ...(sandbox && { sandbox }),
      ...(typeof version === 'string' && VERSION.test(version) && { version }),
    };
  });
}
