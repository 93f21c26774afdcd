/** Secrets in tool results, through real gateways and two replicas. */
import { hash } from 'node:crypto';
import t from 'tap';
import { APIS, type Api, call, PATHS, requestFor } from '../../fixtures/gateway/client.js';
import { GatewaySite, spawnPatientGateway, WITHIN_MS } from '../../fixtures/gateway/site.js';
import { StandIn } from '../../fixtures/gateway/stand-in.js';
import { gitHubToken, randomText } from '../../fixtures/generated-secrets.js';
import { matches } from '../../fixtures/match.js';
import { freePort } from '../../fixtures/postgres/server.js';
import { runSync } from '../../fixtures/programs/child.js';
import { eventually } from '../../fixtures/programs/halo-server.js';

const site = await GatewaySite.start(t, {}, 2);
const { provider, server, servers } = site;
const config = { secretNotices: true };
const REPORTS = 'halo_gateway_secret_reports_total';
const SCANNED = 'halo_gateway_secret_scan_bytes_total';

/** A conversation in which the tool `Bash` has failed with each of these outputs. */
function conversation(api: Api, outputs: readonly string[], idOf = longId) {
  const turns = outputs.flatMap((text, index): object[] => {
    const id = idOf(index);
    if (api === 'responses') {
      const output = [{ type: 'input_text', text }];
      const called = { type: 'function_call', call_id: id, name: 'Bash', arguments: '{}' };
      return [called, { type: 'function_call_output', call_id: id, output }];
    }
    if (api === 'chat') {
      const called = { id, type: 'function', function: { name: 'Bash', arguments: '{}' } };
      return [
        { role: 'assistant', tool_calls: [called] },
        { role: 'tool', tool_call_id: id, content: text },
      ];
    }
    const result = { type: 'tool_result', tool_use_id: id, is_error: true, content: text };
    return [
      { role: 'assistant', content: [{ type: 'tool_use', id, name: 'Bash', input: {} }] },
      { role: 'user', content: [result] },
    ];
  });
  const body = JSON.stringify(
    requestFor(api, { [api === 'responses' ? 'input' : 'messages']: turns }),
  );
  return { path: PATHS[api], body, headers: { 'x-halo-session': `session-${api}` } };
}

function longId(index: number): string {
  return `call_${randomText(`${index}`, 24)}`;
}

async function findingsOf(user: string, count: number): Promise<any[]> {
  let items: any[] = [];
  const hasAll = async () => {
    ({ items } = (
      await servers[1]!.admin('GET', `/api/v1/secret-findings?user=${user}&limit=200`)
    ).json);
    return items.length >= count;
  };
  await eventually(hasAll, WITHIN_MS, 'the findings');
  return items;
}

t.test('each API’s results are scanned, and forwarded unchanged', async (t) => {
  const gateway = await site.gateway(t, { config });
  const plain = await site.gateway(t, { config: { secretNotices: false } });
  let bytes = 0;
  for (const api of APIS) {
    const { user, credential } = await site.device();
    const outputs = [`fatal: https://${gitHubToken(api)}@github.com`, 'second', 'third'];
    await plain.call(credential, conversation(api, outputs));
    const unwatched = provider.last.body;
    for (const length of [1, 2, 2, 3]) {
      const reply = await gateway.call(credential, conversation(api, outputs.slice(0, length)));
      t.equal(reply.outcome, '200');
    }
    t.ok(provider.last.body.equals(unwatched));
    const expected = { kind: 'GitHub token', user, tool: 'Bash', session: `session-${api}` };
    const name = api === 'messages' ? 'anthropic' : 'openai';
    matches(t, await findingsOf(user, 1), [{ ...expected, provider: name }], api);
    // Each of the four calls has the first output. The others are too short to hold a secret.
    bytes += 4 * outputs[0]!.length;
  }
  t.equal(gateway.metric(SCANNED, { outcome: 'scanned' }), bytes);
  t.equal(plain.metric(SCANNED, { outcome: 'scanned' }), 0, 'nothing without the key');
});

t.test('a repeated ID hides nothing, and a denied call reports nothing', async (t) => {
  const gateway = await site.gateway(t, { config });
  const { user, credential } = await site.device();
  const send = (name: string) =>
    gateway.call(
      credential,
      conversation('chat', [gitHubToken(name)], () => 'functions.read_file:0'),
    );
  await site.setLimit(user, 0);
  t.not((await send('denied')).outcome, '200');
  await site.setLimit(user, 1e9);
  for (const name of ['first', 'second']) await send(name);
  await eventually(() => gateway.metric(REPORTS, { outcome: 'sent' }) === 2, WITHIN_MS);
  t.equal((await findingsOf(user, 2)).length, 2);
});

t.test('a user’s text is scanned, unless its key is false', async (t) => {
  const gateway = await site.gateway(t, { config });
  const plain = await site.gateway(t, { config: { ...config, scanUserText: false } });
  for (const api of APIS) {
    const { user, credential } = await site.device();
    const text = `<bash-stdout>${gitHubToken(api)}</bash-stdout>`;
    const messages = [{ role: 'user', content: api === 'chat' ? text : [{ type: 'text', text }] }];
    const body = requestFor(api, api === 'responses' ? { input: text } : { messages });
    for (const one of [plain, gateway]) await one.call(credential, { path: PATHS[api], body });
    matches(t, await findingsOf(user, 1), [{ tool: 'a user message' }], api);
  }
  t.equal(plain.metric(SCANNED, { outcome: 'scanned' }), 0);
});

t.test('a secret that did not fit is reported when it appears again', async (t) => {
  const gateway = await site.gateway(t, { config });
  const { user, credential } = await site.device();
  const tokens = Array.from({ length: 101 }, (_, at) => gitHubToken(`many ${at}`));
  await gateway.call(credential, conversation('chat', [tokens.join('\n')]));
  await eventually(() => gateway.metric(REPORTS, { outcome: 'dropped' }) === 1, WITHIN_MS);
  const { id } = (await findingsOf(user, 100)).find(({ hasMore }) => hasMore);
  await server.admin('POST', `/api/v1/secret-findings/${id}/close`, { resolution: 'harmless' });
  await gateway.call(credential, conversation('chat', tokens.slice(-1)));
  t.equal((await findingsOf(user, 100)).length, 100);
});

t.test('a finding names the providers that got the request, and no other', async (t) => {
  const failing = await StandIn.start();
  t.teardown(() => failing.close());
  failing.onCall = (upstream) => upstream.reply(500, {});
  const urls = {
    closed: `http://127.0.0.1:${await freePort()}`,
    failing: failing.url,
    openai: provider.url,
  };
  const providers = Object.entries(urls).map(([name, url]) => ({
    name,
    dialect: 'openai',
    url: `${url}/v1`,
  }));
  const models = [
    {
      name: 'mini',
      maxInputTokens: 10_000,
      maxOutputTokens: 1_000,
      providers: providers.map(({ name }) => ({ name })),
    },
  ];
  const gateway = await site.gateway(t, { config: { ...config, providers, models } });
  const { user, credential } = await site.device();
  t.equal(
    (await gateway.call(credential, conversation('chat', [gitHubToken('moved')]))).outcome,
    '200',
  );
  await eventually(() => gateway.metric(REPORTS, { outcome: 'sent' }) === 2, WITHIN_MS);
  matches(t, await findingsOf(user, 1), [{ provider: 'failing', otherProviders: ['openai'] }]);
});

t.test('the work for one call is bounded, and the rest is counted', async (t) => {
  const gateway = await site.gateway(t, { config });
  const { user, credential } = await site.device();
  const outputs = [gitHubToken('first'), 'a '.repeat(4 * 1024 * 1024)];
  t.equal((await gateway.call(credential, conversation('chat', outputs))).outcome, '200');
  await findingsOf(user, 1);
  t.equal(gateway.metric(SCANNED, { outcome: 'skipped' }), 40);
});

t.test('a finding outlasts an outage of the server', async (t) => {
  const [proxy, url] = await site.proxy(t);
  const gateway = await site.gateway(t, { config, serverUrls: [url], isPatient: true });
  const { user, credential } = await site.device();
  const arriving = provider.next();
  const replying = gateway.call(credential, conversation('chat', [gitHubToken('outage')]));
  const upstream = await arriving;
  proxy.refuse();
  upstream.finish();
  t.equal((await replying).outcome, '200');
  await eventually(() => gateway.metric(REPORTS, { outcome: 'retried' }) > 0, WITHIN_MS);
  proxy.heal();
  t.equal((await findingsOf(user, 1)).length, 1);
});

t.test('shadow traffic skips a conversation with a secret', async (t) => {
  const worker = await StandIn.start();
  t.teardown(() => worker.close());
  worker.onCall = (job) => job.reply(202, {});
  const shadow = { url: worker.url, jobTokenFile: 'key' };
  const gateway = await site.gateway(t, { config: { ...config, shadow } });
  const { credential } = await site.device();
  const secret = gitHubToken('shadow');
  for (const outputs of [[secret], [secret, 'later'], ['harmless']]) {
    await gateway.call(credential, conversation('chat', outputs));
  }
  await eventually(() => worker.calls.length > 0, WITHIN_MS, 'the job');
  t.equal(gateway.metric('halo_gateway_shadow_jobs_total', { outcome: 'withheld' }), 2);
  t.notOk(worker.last.body.includes(secret));
});

t.test('gateways and restarts cause one finding, which keeps no part of it', async (t) => {
  const { user, credential } = await site.device();
  const secret = gitHubToken('kept nowhere');
  const directories = [await site.gatewayFiles(config), await site.gatewayFiles(config)];
  let logs = '';
  for (const [index, directory] of [...directories, directories[0]!].entries()) {
    const gateway = spawnPatientGateway(directory, servers[index % 2]!.url);
    t.teardown(() => gateway.stop('SIGKILL'));
    await gateway.ready();
    await call(gateway.url, credential, conversation('messages', [secret]));
    await gateway.stop();
    logs += gateway.output;
  }
  const [finding, ...others] = await findingsOf(user, 1);
  t.strictSame(others, []);
  const noticesOf = async () => {
    const prompt = { token: credential, body: { agent: 'claude-code' } };
    return (await server.call('POST', '/api/v1/hooks/prompts', prompt)).json.notices;
  };
  matches(t, await noticesOf(), [{ id: finding.id, text: /GitHub token.*Bash.*Rotate it/ }]);
  await server.admin('POST', `/api/v1/secret-findings/${finding.id}/close`, {
    resolution: 'rotated',
  });
  t.strictSame(await noticesOf(), []);
  for (const kind of ['finding.opened', 'finding.closed']) {
    const isRecorded = async () =>
      (await server.admin('GET', `/api/v1/audit?kind=${kind}&tail=5`)).text.includes(finding.id);
    await eventually(isRecorded, WITHIN_MS, kind);
  }

  const tables = await site.cluster!.database.sql(`
    SELECT query_to_xml(format('SELECT * FROM %I', tablename), true, false, '')::text AS rows
    FROM pg_tables WHERE schemaname = 'public'`);
  const stored = JSON.stringify(tables) + logs + servers.map(({ output }) => output).join();
  t.ok(stored.includes(finding.id));
  for (const part of [
    secret.slice(4, 16),
    secret.slice(-12),
    hash('sha256', secret).slice(0, 16),
  ]) {
    t.notOk(stored.includes(part));
    t.equal(runSync('grep', ['-rqF', part, site.directory]).code, 1);
  }
});
