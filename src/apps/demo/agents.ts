/** Sample agent identities: workloads that call models, a personal agent, and one revocation. */

import { GATEWAY_AUDIENCE } from '#apps/gateway/admission/credentials.js';
import { operation } from '#client/api/operations.js';
import {
  CLUSTER,
  CLUSTER_KEYS,
  publishClusterKey,
  serviceAccountOf,
  startAgentTraffic,
  YOUR_AGENT,
} from './agent-traffic.js';
import type { Sample } from './demo.js';
import { USERS } from './people.js';
import { AGENTS, RUNAWAY_AGENT } from './spending.js';

const PERSONAL_AGENT = 'coding-assistant';
const TOOLS = 'https://tools.example.com';

const workloadEntry = (agent: string): string => `  - name: ${agent}-prod
    issuer: ${CLUSTER}
    audience: halos
    jwksFile: ${CLUSTER_KEYS}
    match: { sub: "${serviceAccountOf(agent)}" }
    agent: ${agent}
    scope: [read, write]
    audiences: [${TOOLS}, "${GATEWAY_AUDIENCE}"]
    ttl: 12h
`;

export const agentSample: Sample = {
  policy: {
    'halos.yaml': `principals:
  - { type: Agent, id: ${PERSONAL_AGENT}, owner: { user: ${USERS[0]} } }
`,
    'workloads.yaml': `workloads:
${[...AGENTS, RUNAWAY_AGENT, YOUR_AGENT].map(workloadEntry).join('')}personal:
  - { agent: ${PERSONAL_AGENT}, scope: [read], audiences: [${TOOLS}], groups: [engineering] }
`,
  },
  prepareFiles: publishClusterKey,
  async seed(demo) {
    const body = { agent: PERSONAL_AGENT };
    const [device] = demo.deviceCredentials;
    const issued = await demo.call(operation('POST /api/v1/agent-credentials', { body }), device);
    const { token } = await demo.call(
      operation('POST /api/v1/tokens/explain', { body: { token: issued.access_token } }),
    );
    await demo.call(
      operation('PUT /api/v1/revocations/{jti}', {
        path: { jti: token?.jti ?? '' },
        body: {
          reason: 'Pasted into a public issue',
        },
      }),
    );
    await startAgentTraffic(demo);
  },
};
