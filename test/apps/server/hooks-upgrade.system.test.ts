/** Hook calls while the last release runs on the same database. */

import { join } from 'node:path';
import t from 'tap';
import { bodyOf } from '#apps/halod/hook/event.js';
import { withFallback } from '#apps/halod/hook/older-servers.js';
import { CallError } from '#apps/halod/server-client.js';
import { unknownFieldsOf } from '#client/api/unknown-fields.js';
import { STARTER, writeFiles } from '../../fixtures/hooks/starter.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { matches } from '../../fixtures/match.js';
import { apiRequest, logExport } from '../../fixtures/otlp-export.js';
import { startReplicas } from '../../fixtures/programs/halo-cluster.js';
import { eventually, HaloServer, newInstallation } from '../../fixtures/programs/halo-server.js';
import { askToDeploy, hookCall, writeObservedPolicy } from './fixtures/observed-hooks.js';
import {
  LAST_RELEASE,
  RELEASE_0_1,
  RELEASE_1_1,
  RELEASE_1_2,
  RELEASE_1_3,
  RELEASE_1_4,
  RELEASE_1_5,
  testWithRelease,
} from './fixtures/released-build.js';

keepAlive(t);

testWithRelease(
  t,
  [LAST_RELEASE, RELEASE_1_5, RELEASE_1_4, RELEASE_1_3, RELEASE_1_2, RELEASE_0_1],
  'it approves a hook call, and chains a missing hook',
  async (t, program, commit) => {
    const policy = writeFiles(join(newInstallation().directory, 'policy'), {
      ...STARTER,
      'seats.yaml': 'reportUsage: true',
      'halos.yaml': 'principals: [{type: Agent, id: codex, owner: {user: ann}}]',
      'workloads.yaml': 'personal: [{agent: codex, scope: [], audiences: [tools]}]',
    });
    const options = ['--policy-dir', policy];
    const cluster = await startReplicas(1, options);
    const current = cluster.servers[0]!;
    const old = await HaloServer.start(cluster.installation, cluster.storage(), options, program);
    t.teardown(() => old.stop('SIGKILL').then(() => cluster.stop()));
    const { id: device, credential: token } = await old.enroll('ann');
    const command = 'tofu apply';
    const actions = [
      { action: 'shell:run', resource: 'tofu', command, args: ['apply'], computed: false },
    ];
    const body = {
      agent: 'codex',
      session: 's',
      tool: 'Bash',
      directory: '/',
      arguments: { command },
      actions,
    };
    const call = async () =>
      (await current.call('POST', '/api/v1/hooks/calls', { token, body })).json;
    const { approval } = await call();
    matches(t, (await old.admin('GET', '/api/v1/approvals')).json.items, [
      { arguments: { command } },
    ]);
    await old.admin('POST', `/api/v1/decisions/${approval}/approve`, { reason: 'a test' });
    matches(t, await call(), { decision: 'allow', approval });

    const tool_input = { command: 'MODE=x kubectl --context dev delete pod web' };
    const event = {
      hook_event_name: 'PreToolUse',
      session_id: 's',
      cwd: policy,
      tool_name: 'Bash',
      tool_input,
    };
    const source = {
      client: 'codex',
      gatewayServers: [],
      home: policy,
      environment: {},
      directory: () => policy,
    } as const;
    const withTargets = await bodyOf(JSON.stringify(event), source);
    for (const server of commit === RELEASE_0_1 ? [] : [old, current]) {
      const { reasons } = await withFallback(withTargets, async (body) => {
        const { status, json } = await server.call('POST', '/api/v1/hooks/calls', { token, body });
        if (status >= 400)
          throw Object.assign(new CallError(json.title, status, json.code), {
            unknownFields: unknownFieldsOf(json),
          });
        return json;
      });
      t.strictSame(reasons, ['approve-kubectl-delete'], 'a call with targets');
    }

    const usage = (await current.call('GET', '/api/v1/seat-usage/token', { token })).json.token;
    await current.call('POST', '/api/v1/otlp/v1/logs', {
      token: usage,
      body: logExport(apiRequest('a')),
    });
    t.equal((await current.admin('GET', '/api/v1/seat-usage')).json.total.calls, 1);
    if (commit !== RELEASE_0_1) {
      t.strictSame((await old.admin('GET', '/api/v1/spend')).json.items, [], 'a seat is no spend');
    }

    const gateway = (await old.admin('POST', '/api/v1/gateways', { name: 'test' })).json.token;
    const results = { device, user: 'ann', agent: 'codex', session: 'bare', withinMs: 0 };
    await current.call('POST', '/api/v1/hooks/checks', { token: gateway, body: results });
    await current.stop('SIGKILL');
    const flags = async () =>
      (await old.admin('GET', '/api/v1/audit?kind=hook.missing')).json.items;
    await eventually(async () => (await flags()).length > 0, 60_000, 'the record');
    matches(t, await flags(), [{ data: { device, session: 'bare' } }]);
  },
);

testWithRelease(
  t,
  RELEASE_1_1,
  'it runs beside rule counts, which survive a restart',
  async (t, program) => {
    const options = ['--policy-dir', writeObservedPolicy()];
    const cluster = await startReplicas(1, options);
    const current = cluster.servers[0]!;
    const old = await HaloServer.start(cluster.installation, cluster.storage(), options, program);
    t.teardown(() => old.stop('SIGKILL').then(() => cluster.stop()));
    const { credential } = await old.enroll('ann');
    for (const server of [current, old, current]) await hookCall(server, credential, 'deploy');
    const listed = async () => (await old.admin('GET', '/api/v1/calls')).json.items;
    await eventually(async () => (await listed()).length === 3, 30_000, 'the calls');
    matches(t, await listed(), Array(3).fill({ outcome: 'would_deny' }));
    // Its count is still in memory when the shutdown begins.
    await askToDeploy(current);
    await current.stop();
    const next = await HaloServer.start(cluster.installation, cluster.storage(), options);
    const { total } = (await next.admin('GET', '/api/v1/policy/rules')).json;
    await next.stop();
    matches(
      t,
      total,
      [
        { outcome: 'would_deny', calls: 2 },
        { outcome: 'deny', calls: 1 },
      ],
      'the older replica counts nothing',
    );
  },
);
