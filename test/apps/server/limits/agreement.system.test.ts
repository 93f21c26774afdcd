/** Effective limits agree with admissions, and a preview names every caller whose limits change. */
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import t from 'tap';
import { HaloServer, newInstallation } from '#test/fixtures/programs/halo-server.js';

const USERS = ['ann', 'bob', 'cy'];
const TEAMS = ['red', 'blue'];
const BUDGETS = ['user', 'team', 'key', 'device', 'all'];

const installation = newInstallation();
const policy = join(installation.directory, 'policy');
mkdirSync(policy);
const budgets = BUDGETS.map((per) => ({
  name: per,
  per,
  unit: 'microusd',
  period: 'month',
  limit: 9e6,
}));
writeFileSync(join(policy, 'budgets.yaml'), JSON.stringify({ budgets }));
writeFileSync(
  join(policy, 'teams.yaml'),
  'teams:\n  - {name: red, users: [ann]}\n  - {name: blue, users: [bob]}\n',
);
const storage = ['--data-dir', join(installation.directory, 'data')];
const server = await HaloServer.start(installation, storage, [
  '--policy-dir',
  policy,
  '--policy-edits',
]);
t.teardown(() => server.stop('SIGKILL'));

const admin = async (method: string, path: string, body?: object) =>
  (await server.admin(method, `/api/v1${path}`, body)).json;
const { token } = await admin('POST', '/gateways', { name: 'edge' });

interface Caller {
  readonly label: string;
  readonly credential: string;
  limits(): Promise<any>;
}

const callers: Caller[] = [];
for (const user of USERS) {
  const { credential } = await server.enroll(user);
  const limits = async () =>
    (await server.call('GET', '/api/v1/me/budgets', { token: credential })).json.limits;
  callers.push({ label: user, credential, limits });
  const own = user === 'ann' ? { limit: 3e6, models: ['claude-*'] } : {};
  const { id, key } = await admin('POST', '/api-keys', { user, name: 'job', ...own });
  callers.push({
    label: `the key job of ${user}`,
    credential: key,
    limits: () => admin('GET', `/limits?key=${id}`),
  });
}

const amount = fc.constantFrom(1e6, 6e6, 30e6);
const team = fc.constantFrom(...TEAMS);
const update = (kind: string, fields: fc.Arbitrary<object>) =>
  fields.map((one) => ({ change: { [kind]: { action: 'update', ...one } } }));
const step = fc.oneof(
  update('team', fc.record({ name: team, users: fc.subarray(USERS) })),
  update('team', fc.record({ name: team, models: fc.subarray(['claude-*', 'gpt-*']) })),
  update('budget', fc.record({ name: fc.constantFrom(...BUDGETS), limit: amount })),
  update(
    'budget',
    fc.record({
      name: fc.constantFrom('user', 'key'),
      period: fc.constantFrom('day', 'week', 'month', 'total'),
    }),
  ),
  update(
    'budget',
    fc.record({
      name: fc.constantFrom('user', 'team'),
      teamLimits: fc.tuple(fc.record({ team, limit: amount })),
    }),
  ),
  fc.record({ raised: fc.constantFrom(...USERS), limit: amount }),
);

let calls = 0;

/** Asks for more than any limit, so that the denial lists every budget that charges the caller. */
async function admitted({ credential }: Caller) {
  calls += 1;
  const hold = {
    model: 'claude-x',
    ttlSeconds: 60,
    amounts: { microusd: 1e12 },
  };
  const one = {
    id: `call-${calls}`,
    credential,
    audience: 'halo:gateway',
    clientAddress: '::1',
    appliesModelLists: true,
    hold,
  };
  const { json } = await server.call('POST', '/api/v1/admissions', {
    token,
    body: { admissions: [one] },
  });
  return json.admissions?.[0] ?? json;
}

const everyLimit = () => Promise.all(callers.map((one) => one.limits()));
/** What a caller can do, without the teams that make no difference to it. */
const effectOf = ({ payingTeam, budgets, modelLists }: any) => [
  payingTeam,
  budgets.map(({ name, limit, period }: any) => [name, limit, period]),
  modelLists.map(({ models }: any) => models),
];

async function apply(change: object): Promise<void> {
  const before = await everyLimit();
  const { digest, consequences, code } = await admin('POST', '/policy/edits/preview', { change });
  // The change would leave the file as it is.
  if (code === 'policy_edit_rejected') return;
  const applied = await admin('POST', '/policy/edits', { change, digest, reason: 'A test.' });
  assert.equal(applied.inEffect, true, JSON.stringify(applied));
  const after = await everyLimit();
  const named = consequences.flatMap((one: string) =>
    one.slice(one.lastIndexOf(': ') + 2, -1).split(', '),
  );
  for (const [at, { label }] of callers.entries()) {
    if (isDeepStrictEqual(effectOf(before[at]), effectOf(after[at]))) continue;
    assert.ok(named.includes(label), `${label} is missing from: ${consequences.join(' ')}`);
  }
}

t.test('limits agree with admissions, and change only as previewed', async (t) => {
  // The steps build on each other, so a failure is reported without shrinking.
  const property = fc.property(step, async (next: any) => {
    if (next.change) await apply(next.change);
    else
      await admin('PUT', `/budgets/user/limits/${next.raised}`, {
        limit: next.limit,
        reason: 'A test.',
      });
    for (const caller of callers) {
      const limits = await caller.limits();
      const admission = await admitted(caller);
      const rows = (all: any[]) =>
        all.map(({ budget, name = budget, subject, limit }) => [name, subject, limit]).sort();
      const message = JSON.stringify(admission);
      assert.deepEqual(rows(limits.budgets), rows(admission.refusedBy ?? []), message);
      assert.deepEqual(limits.teams, admission.caller.teams, message);
      assert.deepEqual(limits.modelLists, admission.modelLists ?? [], message);
    }
  });
  await fc.assert(property, { numRuns: 25, endOnFailure: true });
  t.equal(calls, 25 * callers.length);
});
