/** A gateway beside a server of the last release, which knows no fingerprints and no places. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { agentSite } from '#test/fixtures/agents/site.js';
import { call, PATHS, requestFor } from '#test/fixtures/gateway/client.js';
import { spawnPatientGateway, WITHIN_MS, writeGatewayFiles } from '#test/fixtures/gateway/site.js';
import { StandIn } from '#test/fixtures/gateway/stand-in.js';
import { gitHubToken } from '#test/fixtures/generated-secrets.js';
import { eventually, HaloServer, newInstallation } from '#test/fixtures/programs/halo-server.js';
import { LAST_RELEASE, testWithRelease } from '../server/fixtures/released-build.js';
import { PLACEHOLDER, TAG } from './fixtures/hiding.js';

testWithRelease(t, LAST_RELEASE, 'secrets are hidden and reported', async (t, program) => {
  const installation = newInstallation();
  const { directory } = installation;
  const wanted = { agent: 'claude-code', audiences: ['halo:gateway'] };
  const budgets = [{ name: 'spend', unit: 'microusd', period: '30d', limit: 1e9 }];
  const { options } = agentSite(directory, {
    'workloads.yaml': JSON.stringify({
      personal: [{ ...wanted, scope: ['read'], everyone: true }],
    }),
    'budgets.yaml': JSON.stringify({ budgets }),
  });
  const storage = ['--data-dir', join(directory, 'data')];
  const server = await HaloServer.start(installation, storage, options, program);
  t.teardown(() => server.stop('SIGKILL'));
  const provider = await StandIn.start();
  t.teardown(() => provider.close());
  const files = writeGatewayFiles(directory, provider.url);
  writeFileSync(join(files, 'token'), (await server.createGateway('edge')).token);
  const gateway = spawnPatientGateway(files, server.url);
  t.teardown(() => gateway.stop('SIGKILL'));
  await gateway.ready();

  const sent = { token: (await server.enroll()).credential, body: wanted };
  const path = `/api/v1/agent-credentials?guard=${TAG}&guard_version=2`;
  const token = (await server.call('POST', path, sent)).json.access_token;
  const called = { type: 'tool_use', id: 'a', name: 'Read', input: { file_path: '.env' } };
  const content = ['one', 'two', 'one'].map((name) => gitHubToken(name)).join('\n');
  const messages = [
    { role: 'assistant', content: [called] },
    { role: 'user', content: [{ type: 'tool_result', tool_use_id: 'a', content }] },
  ];
  const body = requestFor('messages', { messages });
  t.equal((await call(gateway.url, token, { path: PATHS.messages, body })).outcome, '200');
  const placeholders = provider.last.body.toString().match(PLACEHOLDER) ?? [];
  t.strictSame([placeholders.length, new Set(placeholders).size], [3, 2]);
  const hasFindings = async () =>
    (await server.admin('GET', '/api/v1/secret-findings?state=hidden')).json.items.length === 2;
  await eventually(hasFindings, WITHIN_MS, 'the findings');
});
