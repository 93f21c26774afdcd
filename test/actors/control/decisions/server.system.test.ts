/**
 * Decisions on real servers, from HTTP to the audit log: with the file backend, and on two
 * replicas.
 */
import { mkdirSync, mkdtempSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { policyFiles } from '../../../fixtures/policy-files.js';
import { until } from '../../../fixtures/postgres/stores.js';
import { type HaloCluster, startHaloCluster } from '../../../fixtures/programs/halo-cluster.js';
import {
  ADMIN_TOKEN,
  HaloServer,
  newInstallation,
} from '../../../fixtures/programs/halo-server.js';

/** A policy directory behind a symlink, like a checkout that is swapped atomically. */
class PolicyLink {
  private readonly base = mkdtempSync(join(tmpdir(), 'halo-policy-'));
  readonly path = join(this.base, 'current');
  private count = 0;

  constructor(changes?: Readonly<Record<string, string | undefined>>) {
    this.swap(changes);
  }

  swap(changes: Readonly<Record<string, string | undefined>> = {}): void {
    this.count += 1;
    const directory = join(this.base, String(this.count));
    mkdirSync(directory);
    for (const { name, text } of policyFiles(changes)) writeFileSync(join(directory, name), text);
    symlinkSync(directory, `${this.path}.new`);
    renameSync(`${this.path}.new`, this.path);
  }
}

async function onFiles(t: Test, policy: PolicyLink): Promise<HaloServer[]> {
  const installation = newInstallation();
  const dataDir = join(installation.directory, 'data');
  const server = await HaloServer.start(
    installation,
    ['--data-dir', dataDir],
    ['--policy-dir', policy.path],
  );
  t.teardown(() => server.stop('SIGKILL'));
  return [server, server];
}

async function onPostgres(t: Test, policy: PolicyLink): Promise<HaloServer[]> {
  const cluster: HaloCluster = await startHaloCluster(2, {}, ['--policy-dir', policy.path]);
  t.teardown(cluster.stop);
  return cluster.servers;
}

async function admin(server: HaloServer, method: string, path: string, body?: unknown) {
  const answer = await server.call(method, path, {
    token: ADMIN_TOKEN,
    ...(body === undefined ? {} : { body }),
  });
  return answer;
}

async function newGateway(server: HaloServer): Promise<string> {
  return (await admin(server, 'POST', '/api/v1/gateways', { name: 'edge' })).json.token;
}

function input(changes: object = {}): object {
  return {
    principal: { type: 'Agent', id: 'a' },
    action: 'tool:call',
    resource: { type: 'Tool', id: 'search' },
    ...changes,
  };
}

async function decide(server: HaloServer, token: string, body: object, headers = {}) {
  return server.call('POST', '/api/v1/decisions', { token, body, headers });
}

const LARGE = { context: { amount: 500 } };

for (const [backend, start] of [
  ['files', onFiles],
  ['PostgreSQL', onPostgres],
] as const) {
  t.test(`decisions on ${backend}`, async (t) => {
    const policy = new PolicyLink();
    const [one, two] = (await start(t, policy)) as [HaloServer, HaloServer];
    const gateway = await newGateway(one);
    const other = await newGateway(one);

    await t.test('are made, recorded, and found by their refs', async (t) => {
      const { status, json } = await decide(one, gateway, input());
      t.equal(status, 200);
      t.match(json, { decision: 'allow', reasons: ['agents-call-tools'], ref: /^ev_/ });
      t.equal(json.pending, backend === 'PostgreSQL');
      const denied = await decide(two, gateway, input({ principal: { type: 'User', id: 'u' } }));
      t.match(denied.json, { decision: 'deny', reasons: ['no_policy_permits'] });
      await until('both are chained', async () => {
        const found = await admin(two, 'GET', `/v1/evidence/by-ref/${json.ref}`);
        return found.json.pending === false && found.json.record.kind === 'decision.made';
      });
      const record = (await admin(one, 'GET', `/v1/evidence/by-ref/${json.ref}`)).json.record;
      t.match(record.data, { decision: 'allow', action: 'tool:call', policy: /^[0-9a-f]{64}$/ });
      t.equal(record.by.type, 'gateway');
      const status2 = (await admin(one, 'GET', '/v1/status')).json;
      t.equal(status2.policy.digest, record.data.policy, 'the active digest');
    });

    await t.test('need another user’s approval if the policy requires it', async (t) => {
      const first = (await decide(one, gateway, input(LARGE))).json;
      t.match(first, { decision: 'needs_approval', reasons: ['dear-calls'] });
      const path = `/api/v1/decisions/${first.ref}`;
      t.match((await two.call('GET', path, { token: gateway })).json, {
        decision: 'needs_approval',
        approval: { status: 'pending' },
      });
      t.equal((await two.call('GET', path, { token: other })).status, 404, 'caller only');
      t.match((await decide(two, gateway, input({ ...LARGE, approval: first.ref }))).json, {
        decision: 'deny',
        reasons: ['approval_pending'],
      });
      const byGateway = { token: other, body: { reason: 'mine' } };
      t.equal((await two.call('POST', `${path}/approve`, byGateway)).status, 401);
      const approved = await admin(two, 'POST', `${path}/approve`, { reason: 'fine' });
      t.match(approved, { status: 200, json: { status: 'approved', by: 'root' } });
      const late = await admin(one, 'POST', `${path}/deny`, { reason: 'no' });
      t.match(late, {
        status: 409,
        json: { code: 'already_decided', decision: { status: 'approved', by: 'root' } },
      });
      for (const changes of [
        { context: { amount: 501 } },
        { ...LARGE, resource: { type: 'Tool', id: 'else' } },
        { ...LARGE, principal: { type: 'Agent', id: 'b' } },
      ]) {
        const { json } = await decide(one, gateway, input({ ...changes, approval: first.ref }));
        t.match(json, { decision: 'deny', reasons: ['approval_of_another_request'] });
      }
      const stranger = await decide(one, other, input({ ...LARGE, approval: first.ref }));
      t.match(stranger.json, { decision: 'deny', reasons: ['approval_of_another_request'] });
      const redeemed = await Promise.all(
        [one, two, one, two].map((server) =>
          decide(server, gateway, input({ ...LARGE, approval: first.ref })),
        ),
      );
      const words = redeemed.map(({ json }) => `${json.decision} ${json.reasons[0]}`).sort();
      t.strictSame(words, [
        'allow dear-calls',
        ...Array.from({ length: 3 }, () => 'deny approval_redeemed'),
      ]);
      t.equal((await one.call('GET', path, { token: gateway })).json.approval.status, 'redeemed');
      for (let round = 0; round < 5; round += 1) {
        const { ref } = (await decide(one, gateway, input(LARGE))).json;
        const results = await Promise.all([
          admin(one, 'POST', `/api/v1/decisions/${ref}/approve`, { reason: 'yes' }),
          admin(two, 'POST', `/api/v1/decisions/${ref}/deny`, { reason: 'no' }),
        ]);
        t.strictSame(results.map(({ status }) => status).sort(), [200, 409]);
        t.equal(new Set(results.map(({ json }) => (json.decision ?? json).status)).size, 1);
      }
      const own = (await decide(one, ADMIN_TOKEN, input(LARGE))).json;
      const ownPath = `/api/v1/decisions/${own.ref}/approve`;
      t.match(await admin(one, 'POST', ownPath, { reason: 'mine' }), {
        status: 403,
        json: { code: 'approval_own' },
      });
      const denied = (await decide(one, gateway, input(LARGE))).json;
      await admin(one, 'POST', `/api/v1/decisions/${denied.ref}/deny`, { reason: 'no' });
      t.match((await decide(two, gateway, input({ ...LARGE, approval: denied.ref }))).json, {
        decision: 'deny',
        reasons: ['approval_denied'],
      });
      const unknown = '/api/v1/decisions/ev_00000000-0000-7000-8000-000000000000/approve';
      t.match(await admin(one, 'POST', unknown, { reason: 'x' }), {
        status: 404,
        json: { code: 'approval_unknown' },
      });
    });

    await t.test('deny killed entities before evaluating any policy', async (t) => {
      await admin(one, 'PUT', '/api/v1/kill-list/agent/bad', { reason: 'stolen' });
      await admin(one, 'PUT', '/api/v1/kill-list/tool/poisoned', { reason: 'stolen' });
      for (const id of ['bad', 'bad ']) {
        const principal = { type: 'Agent', id };
        t.match((await decide(two, gateway, input({ principal }))).json, {
          decision: 'deny',
          reasons: ['killed:agent/bad'],
        });
      }
      const resource = { type: 'Tool', id: 'poisoned' };
      t.match((await decide(two, gateway, input({ resource }))).json, {
        reasons: ['killed:tool/poisoned'],
      });
    });

    await t.test('are rejected for a removed gateway, even as replays', async (t) => {
      const made = (await admin(one, 'POST', '/api/v1/gateways', { name: 'gone' })).json;
      const headers = { 'idempotency-key': 'before' };
      t.equal((await decide(two, made.token, input(), headers)).status, 200);
      t.equal((await decide(two, made.token, input())).status, 200);
      await admin(one, 'DELETE', `/api/v1/gateways/${made.id}`);
      for (const more of [{}, headers]) {
        const rejected = await decide(two, made.token, input(), more);
        t.match(rejected, { status: 401, json: { code: 'token_unknown' } });
      }
      t.equal((await decide(two, gateway, input())).status, 200);
    });

    await t.test('are limited to a device’s own principals', async (t) => {
      const minted = await admin(one, 'POST', '/api/v1/enrollment-tokens', { user: 'alice' });
      const enrolled = await one.call('POST', '/api/v1/enroll', {
        body: { token: minted.json.token, name: 'laptop', platform: 'linux' },
      });
      const { credential } = enrolled.json;
      const builder = { type: 'Agent', id: 'builder' };
      t.match(await decide(two, credential, input({ principal: builder })), {
        status: 200,
        json: { decision: 'allow' },
      });
      const prod = input({
        principal: builder,
        context: { env: 'prod', caller: { type: 'gateway' } },
      });
      t.match((await decide(two, credential, prod)).json, { reasons: ['not-in-prod'] });
      t.match(await decide(two, credential, input()), {
        status: 403,
        json: { code: 'principal_not_own' },
      });
      await admin(one, 'POST', `/api/v1/devices/${enrolled.json.device.id}/revoke`, {
        reason: 'x',
      });
      t.equal((await decide(two, credential, input({ principal: builder }))).status, 403);
    });

    await t.test('are idempotent, and reject requests that cannot be recorded', async (t) => {
      const headers = { 'idempotency-key': 'once' };
      const first = await decide(one, gateway, input(LARGE), headers);
      const again = await decide(two, gateway, input(LARGE), headers);
      t.strictSame(again.json, first.json);
      t.equal((await decide(one, gateway, input(), headers)).status, 422);
      for (let round = 0; round < 10; round += 1) {
        const same = { 'idempotency-key': `at once ${round}` };
        const answers = await Promise.all(
          [one, two, one, two].map((server) => decide(server, gateway, input(LARGE), same)),
        );
        const refs = new Set(answers.map(({ json }) => json.ref));
        t.equal(refs.size, 1, 'also for concurrent calls');
      }
      const large = { context: { env: 'x'.repeat(261_900) } };
      t.match((await decide(one, gateway, input(large))).json, { code: 'evidence_too_large' });
      const larger = { context: { env: 'x'.repeat(1_400_000) } };
      t.match((await decide(one, gateway, input(larger))).json, { code: 'body_too_large' });
      t.equal((await decide(one, gateway, { ...input(), other: 1 })).status, 422);
      t.equal((await decide(one, 'halo_gateway_x', input())).status, 401);
    });

    await t.test('write every kind of decision audit record', async () => {
      for (const kind of [
        'decision.made',
        'decision.approved',
        'decision.denied',
        'policy.accepted',
      ]) {
        await until(`${kind} is chained`, async () => {
          const { json } = await admin(one, 'GET', `/api/v1/audit?tail=1&kind=${kind}`);
          return json.items.length === 1;
        });
      }
    });

    await t.test(
      'follow the policy directory on all replicas and keep the last valid policy',
      async (t) => {
        const digest = async (server: HaloServer): Promise<string> =>
          (await admin(server, 'GET', '/v1/status')).json.policy.digest;
        const before = await digest(one);
        policy.swap({ 'agents.cedar': 'permit (principal, action, resource);' });
        await until('the policy is rejected', async () => {
          const { json } = await admin(one, 'GET', '/api/v1/audit?tail=50&kind=policy.refused');
          return (
            json.items.length >= 1 && json.items[0].data.issues[0].code === 'permit_unconditional'
          );
        });
        t.equal(await digest(one), before);
        const kept = await admin(two, 'GET', `/api/v1/policies/${before}`);
        t.match(kept.json, { digest: before, files: [{}, {}, {}] }, 'it is found by its digest');
        t.match((await decide(one, gateway, input())).json, { decision: 'allow' });
        // The audit record may be from the other replica, so wait for this one too.
        await until('the policy is reported as stale', async () => {
          const metrics = await fetch(`${one.metricsUrl}/metrics`);
          return (await metrics.text()).includes('halo_policy_stale 1');
        });
        policy.swap({
          'more.cedar': '@id("none") forbid (principal is Agent, action, resource is Tool);',
        });
        await until('both follow', async () => {
          const [a, b] = await Promise.all([digest(one), digest(two)]);
          return a !== before && a === b;
        });
        t.match((await decide(two, gateway, input())).json, {
          decision: 'deny',
          reasons: ['none'],
        });
        policy.swap({ 'halos.yaml': 'approvals: { ttl: 1s }' });
        await until('it is back', async () => {
          const { json } = await decide(one, gateway, input(LARGE));
          if (json.decision !== 'needs_approval') return false;
          const path = `/api/v1/decisions/${json.ref}`;
          const { approval } = (await one.call('GET', path, { token: gateway })).json;
          await new Promise((resolve) => setTimeout(resolve, 1_100));
          const settled = await admin(one, 'POST', `${path}/approve`, { reason: 'late' });
          const now = (await one.call('GET', path, { token: gateway })).json.approval;
          return (
            approval.status !== undefined && settled.status === 404 && now.status === 'expired'
          );
        });
      },
    );
  });
}

t.test('no policy denies everything, and an invalid one keeps the server unready', async (t) => {
  const installation = newInstallation();
  const plain = await HaloServer.start(installation, [
    '--data-dir',
    join(installation.directory, 'a'),
  ]);
  t.teardown(() => plain.stop('SIGKILL'));
  const { json } = await decide(plain, ADMIN_TOKEN, input());
  t.match(json, { decision: 'deny', reasons: ['no_policy'], ref: /^ev_/ });
  const policy = new PolicyLink({ 'schema.cedarschema': undefined });
  const storage = ['--data-dir', join(installation.directory, 'b')];
  const server = HaloServer.spawn(installation, storage, ['--policy-dir', policy.path]);
  t.teardown(() => server.stop('SIGKILL'));
  await until('the cause is logged', () => /The policy was rejected/.test(server.output), 90_000);
  t.notMatch(server.output, /"Ready\./);
  policy.swap();
  await until('it is ready', () => /"Ready\."/.test(server.output), 90_000);
});
