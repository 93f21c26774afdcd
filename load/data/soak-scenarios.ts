/** The request mix of the soak profile: short scenarios for the main parts of the API. */
import { randomUUID } from 'node:crypto';
import { DIALECTS } from './decision-dialects.js';

/** Shared by all scenarios. The credentials are fixed, so that most requests store nothing new. */
export interface SoakFleet {
  readonly adminToken: string;
  readonly gatewayToken: string;
  readonly scimToken: string;
  readonly credential: string;
  readonly cookie: string;
  /** Throws unless the status is one of `expected` (default: 2xx). Returns the parsed body. */
  call(request: string, options: SoakRequest): Promise<Record<string, unknown>>;
}

export interface SoakRequest {
  readonly token?: string;
  readonly cookie?: string;
  readonly body?: object;
  readonly expected?: readonly number[];
}

type Scenario = (fleet: SoakFleet, round: number) => Promise<unknown>;

export const SOAK_POLICY = {
  'budgets.yaml':
    'budgets:\n  - { name: spend, unit: tokens, period: day, limit: 1000000000000 }\n',
  'requests.yaml': 'requests:\n  - { kind: repository, item: payments, seconds: 3600 }\n',
};

const SUBJECTS = 100;
const reason = 'soak';
const SCIM_USER = ['urn:ietf:params:scim:schemas:core:2.0:User'];
const ADMIN_READS = [
  'devices',
  'sessions',
  'requests',
  'gateways',
  'approvals',
  'budgets',
  'budgets/spend',
  'audit?tail=10',
  'audit/sinks',
  'leases',
  'directory',
  'users/load-user-1',
  'status',
];

const decide: Scenario = ({ call, gatewayToken: token }, round) => {
  const question = { agent: 'builder', tool: 'deploy', amount: round % 50, env: `env-${round}` };
  return call('POST /api/v1/decisions', { token, body: DIALECTS.halos.body(question) });
};

const holdAndSettle: Scenario = async ({ call, gatewayToken: token }, round) => {
  const id = randomUUID();
  const subject = `subject-${round % SUBJECTS}`;
  const item = { budget: 'spend', subject, amount: 10 };
  await call('POST /api/v1/holds', { token, body: { id, items: [item] } });
  const records = [{ ...item, amount: 7, hold: id }];
  await call('POST /api/v1/usage', { token, body: { batchId: randomUUID(), records } });
};

const deviceLifecycle: Scenario = async ({ call, adminToken }, round) => {
  const user = `soak-${round % SUBJECTS}`;
  const { token } = await call('POST /api/v1/enrollment-tokens', {
    token: adminToken,
    body: { user },
  });
  const { device } = await call('POST /api/v1/enroll', {
    body: { token, name: 'soak', platform: 'linux' },
  });
  const path = `/api/v1/devices/${(device as { id: string }).id}`;
  await call(`POST ${path}/rotate`, { token: adminToken, body: {} });
  await call(`POST ${path}/revoke`, { token: adminToken, body: { reason } });
};

const killAndLift: Scenario = async ({ call, adminToken: token }, round) => {
  await call(`PUT /api/v1/kill-list/agent/soak-${round}`, { token, body: { reason } });
  await call(`DELETE /api/v1/kill-list/agent/soak-${round}`, { token });
};

const provisionAndRemove: Scenario = async ({ call, scimToken: token }, round) => {
  const body = { schemas: SCIM_USER, userName: `scim-${round}@example.com` };
  const { id } = await call('POST /scim/v2/Users', { token, body });
  await call(`DELETE /scim/v2/Users/${id}`, { token });
};

const requestAndDeny: Scenario = async ({ call, cookie, adminToken: token }) => {
  const body = { kind: 'repository', item: 'payments', reason };
  const { id } = await call('POST /api/v1/requests', { cookie, body });
  await call(`POST /api/v1/requests/${id}/deny`, { token, body: { reason } });
};

/** Each scenario with its frequency per 1,000. */
const MIX: ReadonlyArray<readonly [number, Scenario]> = [
  [350, ({ call, credential }) => call('GET /api/v1/auth/device', { token: credential })],
  [200, ({ call, cookie }) => call('GET /api/v1/auth/session', { cookie })],
  [150, decide],
  [
    150,
    ({ call, gatewayToken: token }, round) =>
      call('POST /api/v1/budgets/spend/check', {
        token,
        body: { subject: `subject-${round % SUBJECTS}` },
      }),
  ],
  [60, holdAndSettle],
  [
    39,
    ({ call, adminToken: token }, round) =>
      call(`GET /api/v1/${ADMIN_READS[round % ADMIN_READS.length]}`, { token }),
  ],
  [20, ({ call, gatewayToken: token }) => call('GET /api/v1/kill-list', { token })],
  [
    20,
    ({ call }) => call('GET /api/v1/auth/device', { token: randomUUID(), expected: [401, 429] }),
  ],
  [4, deviceLifecycle],
  [4, killAndLift],
  [2, provisionAndRemove],
  [1, requestAndDeny],
];

const SCHEDULE = MIX.flatMap(([share, scenario]) => Array<Scenario>(share).fill(scenario));
/** Shares no factor with the schedule's length, so stepping by it interleaves the scenarios. */
const STRIDE = 617;

export function runScenario(fleet: SoakFleet, round: number): Promise<unknown> {
  return (SCHEDULE[(round * STRIDE) % SCHEDULE.length] as Scenario)(fleet, round);
}
