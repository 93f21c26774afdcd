/** `halo policy check` fails for a setup's money budget that nothing charges. */
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { checkPolicy } from '#apps/halo/policy-check.js';
import { type Api, ApiError } from '#command-line/api/api.js';
import { matches } from '#test/fixtures/match.js';
import { SCHEMA } from '#test/fixtures/policy-files.js';

const MONEY = 'unit: microusd, period: day, limit: $5';
const GATEWAY = 'models: [{name: fast}]\n';
const NAMES_IT = 'budgets: [{name: ours}]\n';
const NO_NAMES = { names: [], listedServers: [], formerGroups: [] };

interface Case {
  readonly budget?: string;
  /** The files next to the policy directory. */
  readonly setup?: Readonly<Record<string, string>>;
  /** The numbers of subjects with usage, and of gateways, that a running server reports. */
  readonly server?: { readonly subjects: number; readonly gateways: number };
}

function apiOf({ subjects, gateways }: NonNullable<Case['server']>): Api {
  const counts = new Map([
    ['/api/v1/budgets/ours?limit=1', subjects],
    ['/api/v1/gateways', gateways],
  ]);
  const send = async ({ url }: { url: string }) => {
    const length = counts.get(url);
    if (length === undefined) throw new ApiError(`${url} is not mocked`);
    return { items: Array.from({ length }, () => ({})) };
  };
  return { send, call: async () => ({ teams: [], budgets: [], overrides: [] }) } as unknown as Api;
}

async function check(t: Test, { budget = MONEY, setup, server }: Case) {
  const policy = {
    'schema.cedarschema': SCHEMA,
    'own.cedar': 'permit (principal is Agent, action, resource);',
    'budgets.yaml': `budgets:
  - {name: spend, per: user, ${MONEY}}
  - {name: ours, ${budget}}`,
  };
  const directory = t.testdir({ policy, ...(setup ?? { 'gateway.yaml': GATEWAY }) });
  const { output } = await checkPolicy(
    join(directory, 'policy'),
    async () => server && NO_NAMES,
    async () => [],
    async () => server && apiOf(server),
  );
  return output;
}

const UNCHARGED: Readonly<Record<string, Case>> = {
  'another budget has per': {},
  'the gateway names only another budget': {
    setup: { 'gateway.yaml': `${GATEWAY}budgets: [{name: spend}]` },
  },
  'another file is not valid YAML': { setup: { 'gateway.yaml': GATEWAY, 'notes.yaml': '{' } },
  'the server has one gateway and no usage': { server: { subjects: 0, gateways: 1 } },
};

const EXEMPT: Readonly<Record<string, Case>> = {
  'it has per': { budget: `per: all, ${MONEY}` },
  'it has subjects': { budget: `subjects: any, ${MONEY}` },
  'it is a total': { budget: 'unit: microusd, period: total, limit: $5' },
  'it counts no money': { budget: 'unit: requests, period: day, limit: 5' },
  'gateway.yaml names it': { setup: { 'gateway.yaml': GATEWAY + NAMES_IT } },
  'another gateway’s file names it': { setup: { 'gateway.yaml': GATEWAY, 'eu.yml': NAMES_IT } },
  'the policy is in no setup': { setup: {} },
  'the gateway has no models': { setup: { 'gateway.yaml': 'models: []' } },
  'the server has usage of it': { server: { subjects: 1, gateways: 1 } },
  'the server has a second gateway': { server: { subjects: 0, gateways: 2 } },
};

for (const [name, one] of Object.entries(UNCHARGED)) {
  t.test(`a budget without per fails the check although ${name}`, async (t) => {
    matches(t, await check(t, one), {
      hasFailed: true,
      text: /^budgets.yaml:3:\d+: error: ours has no per.*add per: user.*\nrejected: 1 error/,
    });
  });
}

for (const [name, one] of Object.entries(EXEMPT)) {
  t.test(`a budget passes the check if ${name}`, async (t) => {
    matches(t, await check(t, one), { value: { accepted: true, issues: [] } });
  });
}
