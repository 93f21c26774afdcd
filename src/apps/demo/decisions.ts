/** A sample policy, with allowed, denied and pending decisions. */
import { operation } from '#client/api/operations.js';
import type { Demo, Sample } from './demo.js';
import { AGENTS, RUNAWAY_AGENT } from './spending.js';

const SCHEMA = `entity Team;
entity User in [Team];
entity Agent in [User, Team];
entity Tool { environment?: String };
action "tool:call" appliesTo {
  principal: [Agent],
  resource: [Tool],
  context: { caller: { type: String, id: String }, amountUsd?: Long, summary?: String }
};
`;

const POLICIES = `@id("agents-call-tools")
permit (principal is Agent, action == Action::"tool:call", resource is Tool)
unless { context has amountUsd && context.amountUsd > 500 };

@id("large-payments-need-approval")
@approval("required")
permit (principal is Agent, action == Action::"tool:call", resource is Tool)
when { context has amountUsd && context.amountUsd > 500 };

@id("no-production-databases")
forbid (principal is Agent, action, resource == Tool::"warehouse/sql-console")
when { resource has environment && resource.environment == "production" };
`;

const ROUTINE_TOOLS = ['search-docs', 'read-ticket', 'open-pull-request', 'run-tests'];
const NOTABLE = [
  [RUNAWAY_AGENT, 'warehouse/sql-console', { summary: 'Drop the unused table orders_2024' }],
  ['code-review', 'warehouse/sql-console', { summary: 'Inspect the schema of customers' }],
  [
    'support-triage',
    'issue-refund',
    { amountUsd: 1_250, summary: 'Refund order 48213, damaged in transit' },
  ],
  [
    'invoice-matcher',
    'pay-invoice',
    { amountUsd: 8_400, summary: 'Pay invoice 2291 from Northwind Hosting' },
  ],
  [
    'support-triage',
    'issue-refund',
    { amountUsd: 720, summary: 'Refund a duplicate annual subscription' },
  ],
] as const;

async function decide(
  demo: Demo,
  agent: string,
  tool: string,
  context: Record<string, unknown>,
): Promise<void> {
  const { token, kills } = demo.pick(demo.gateways);
  if (kills.find('agent', agent) !== undefined) return;
  const resource = { type: 'Tool', id: tool, attrs: { environment: 'production' } };
  const request = {
    principal: { type: 'Agent', id: agent },
    action: 'tool:call',
    resource,
    context,
  };
  await demo.call(operation('POST /api/v1/decisions', { body: request }), token);
}

/** Two denials and three pending approvals, followed by routine calls. */
export const decisionSample: Sample = {
  policy: {
    'schema.cedarschema': SCHEMA,
    'agents.cedar': POLICIES,
    'halos.yaml': 'version: 1\napprovals:\n  ttl: 24h\n',
  },
  async seed(demo) {
    const routine = (): Promise<void> =>
      decide(demo, demo.pick([...AGENTS, RUNAWAY_AGENT]), demo.pick(ROUTINE_TOOLS), {});
    for (const [agent, tool, context] of NOTABLE) {
      await routine();
      await decide(demo, agent, tool, context);
    }
    demo.every(10_000, routine);
  },
};
