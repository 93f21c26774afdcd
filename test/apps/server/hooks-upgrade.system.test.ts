/** Hook calls while the last release runs on the same database. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { newTokenKeyPem } from '#actors/agents/options.js';
import { bodyOf } from '#apps/halod/hook/event.js';
import {
  GUARD_VERSION,
  GUARD_VERSION_PARAMETERS,
} from '#coding-agents/hooks/secret-placeholder.js';
import { unverifiedClaim } from '#coding-agents/token-claims.js';
import { PUBLIC_URL } from '../../fixtures/agents/site.js';
import { STARTER, writeFiles } from '../../fixtures/hooks/starter.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { matches } from '../../fixtures/match.js';
import { apiRequest, logExport } from '../../fixtures/otlp-export.js';
import { startReplicas } from '../../fixtures/programs/halo-cluster.js';
import { eventually, HaloServer, newInstallation } from '../../fixtures/programs/halo-server.js';
import { LAST_RELEASE, testWithRelease } from './fixtures/released-build.js';

keepAlive(t);

testWithRelease(
  t,
  LAST_RELEASE,
  'it approves a hook call, and chains a missing hook',
  async (t, program) => {
    const policy = writeFiles(join(newInstallation().directory, 'policy'), {
      ...STARTER,
      'seats.yaml': 'reportUsage: true',
      'halos.yaml': 'principals: [{type: Agent, id: codex, owner: {user: ann}}]',
      'workloads.yaml': 'personal: [{agent: codex, scope: [], audiences: [tools]}]',
    });
    const keyFile = join(newInstallation().directory, 'token-key.pem');
    writeFileSync(keyFile, newTokenKeyPem());
    const signing = ['--token-key-file', keyFile, '--public-url', PUBLIC_URL];
    const options = ['--policy-dir', policy, ...signing];
    const cluster = await startReplicas(1, options);
    const current = cluster.servers[0]!;
    const old = await HaloServer.start(cluster.installation, cluster.storage(), options, program);
    t.teardown(() => old.stop('SIGKILL').then(() => cluster.stop()));
    const { id: device, credential: token } = await old.enroll('ann');
    const guardVersionFrom = async (server: HaloServer): Promise<unknown> => {
      const query = new URLSearchParams({ guard: '0123abcd', ...GUARD_VERSION_PARAMETERS });
      const sent = { token, body: { agent: 'codex' } };
      const { json } = await server.call('POST', `/api/v1/agent-credentials?${query}`, sent);
      return unverifiedClaim(json.access_token, 'guardVersion');
    };
    t.equal(await guardVersionFrom(old), 2, 'it declares only the guard that it enforces');
    t.equal(await guardVersionFrom(current), GUARD_VERSION);
    const command = 'tofu apply';
    const source = {
      client: 'codex',
      gatewayServers: [],
      home: policy,
      environment: {},
      directory: () => policy,
    } as const;
    const bodyFor = (line: string) => {
      const tool = { tool_name: 'Bash', tool_input: { command: line } };
      const event = { hook_event_name: 'PreToolUse', session_id: 's', cwd: policy, ...tool };
      return bodyOf(JSON.stringify(event), source);
    };
    const body = await bodyFor(command);
    const call = async () =>
      (await current.call('POST', '/api/v1/hooks/calls', { token, body })).json;
    const { approval } = await call();
    matches(t, (await old.admin('GET', '/api/v1/approvals')).json.items, [
      { arguments: { command } },
    ]);
    await old.admin('POST', `/api/v1/decisions/${approval}/approve`, { reason: 'a test' });
    matches(t, await call(), { decision: 'allow', approval });

    const withTargets = await bodyFor('MODE=x kubectl --context dev delete pod web');
    for (const server of [old, current]) {
      const { json } = await server.call('POST', '/api/v1/hooks/calls', {
        token,
        body: withTargets,
      });
      t.strictSame(json.reasons, ['approve-kubectl-delete'], 'a call with targets');
    }

    const usage = (await current.call('GET', '/api/v1/seat-usage/token', { token })).json.token;
    await current.call('POST', '/api/v1/otlp/v1/logs', {
      token: usage,
      body: logExport(apiRequest('a')),
    });
    t.equal((await current.admin('GET', '/api/v1/seat-usage')).json.total.calls, 1);
    t.strictSame((await old.admin('GET', '/api/v1/spend')).json.items, [], 'a seat is no spend');

    const gateway = (await old.createGateway('test')).token;
    const results = { device, user: 'ann', agent: 'codex', session: 'bare', withinMs: 0 };
    await current.call('POST', '/api/v1/hooks/checks', { token: gateway, body: results });
    await current.stop('SIGKILL');
    const flags = async () =>
      (await old.admin('GET', '/api/v1/audit?kind=hook.missing')).json.items;
    await eventually(async () => (await flags()).length > 0, 60_000, 'the record');
    matches(t, await flags(), [{ data: { device, session: 'bare' } }]);
  },
);
