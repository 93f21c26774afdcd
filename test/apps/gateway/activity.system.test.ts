/** A real gateway's calls in the activity log, the spend report, `halo` and OpenTelemetry. */

import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import t, { type Test } from 'tap';
import { Days } from '#actors/calls/totals/days.js';
import { spanProtocol } from '#apps/gateway/calls/span-settings.js';
import { runHalo } from '#apps/halo/program.js';
import { systemClock } from '#runtime/time/clock.js';
import { call, type Reply, requestFor, streamOf } from '../../fixtures/gateway/client.js';
import { COST } from '../../fixtures/gateway/replies.js';
import {
  GATEWAY_URL,
  GatewaySite,
  PROGRAM,
  PROVIDER_KEY,
  WITHIN_MS,
} from '../../fixtures/gateway/site.js';
import { openTunnel } from '../../fixtures/gateway/tunnel.js';
import { containing, matches } from '../../fixtures/match.js';
import { ADMIN_TOKEN, eventually, HaloServer } from '../../fixtures/programs/halo-server.js';
import { runInProcess } from '../../fixtures/programs/run-in-process.js';

const START_MS = Date.now();
/** A time zone whose date differs from UTC's at that time. */
const ZONE = new Date(START_MS).getUTCHours() >= 11 ? 'Pacific/Kiritimati' : 'Etc/GMT+12';
const site = await GatewaySite.start(t, {
  'halos.yaml': `zone: ${ZONE}`,
  'teams.yaml': 'teams: [{name: red, users: [ann]}]',
  'schema.cedarschema': `entity User; entity Model; entity Tool; entity Host;
action "model:call" appliesTo { principal: [User], resource: [Model] };
action "tool:call" appliesTo { principal: [User], resource: [Tool] };
action egress appliesTo { principal: [User], resource: [Host] };`,
  'all.cedar': `@id("models") permit (principal, action == Action::"model:call", resource)
when { [Model::"mini", Model::"claude", Model::"free"].contains(resource) };
@id("not-free") forbid (principal, action, resource == Model::"free");`,
});
const mcp = [{ name: 'ops', url: `${site.provider.url}/mcp` }];
const gateway = await site.gateway(t, { config: { decide: true, mcp, publicUrl: GATEWAY_URL } });
const tokenFile = join(site.directory, 'admin-token');
writeFileSync(tokenFile, ADMIN_TOKEN, { mode: 0o600 });

const get = async (path: string) => (await site.server.admin('GET', `/api/v1${path}`)).json;
const halo = (...args: string[]) =>
  runInProcess(runHalo, [...args, '--url', site.server.url, '--token-file', tokenFile]);

/** Looks up the call by the request ID in the error message, as an operator would. */
async function explained(t: Test, reply: Reply): Promise<any> {
  const [, id] = /\(request (req_\w+)\)/.exec(reply.text) ?? [];
  t.equal(id, reply.headers['x-halo-request-id']);
  await gateway.settled();
  const { items } = await get(`/calls?requestId=${id}`);
  t.equal(items.length, 1);
  return items[0];
}

t.test('a call is recorded without its content, on its day in the policy’s zone', async (t) => {
  // After midnight UTC, the two dates would be the same.
  const clock = { ...systemClock, wallMs: () => START_MS };
  const gateway = await site.gateway(t, { config: { decide: true }, clock });
  const { credential, id: device } = await site.device('ann');
  const headers = { 'x-claude-code-session-id': 'session-1' };
  const reply = await gateway.call(credential, { ...streamOf('messages'), headers });
  await gateway.call('halo_device_unknown');
  await gateway.settled();
  const { items } = await get('/calls');
  t.equal(items.length, 1, 'an unknown credential leaves no record');
  matches(t, items[0], {
    requestId: reply.headers['x-halo-request-id'],
    kind: 'model',
    outcome: 'ok',
    status: 200,
    user: 'ann',
    team: 'red',
    device,
    session: 'session-1',
    gateway: /^gw_/,
    model: 'claude',
    provider: 'anthropic',
    inputTokens: 100,
    outputTokens: 20,
    microusd: COST,
    decision: String,
    durationMs: Number,
    firstByteMs: Number,
  });
  t.notMatch(JSON.stringify(items), /confidential|Hello|halo_device/);
  const day = new Days(ZONE).at(Date.parse(items[0].at));
  t.not(day, items[0].at.slice(0, 10));
  matches(t, await get('/spend?by=day,team'), {
    zone: ZONE,
    items: [{ day, team: 'red', calls: 1 }],
  });
});

t.test('an error’s request ID leads to the policy, budget or kill that caused it', async (t) => {
  const { credential, user } = await site.device();
  const free = await gateway.call(credential, { body: requestFor('chat', { model: 'free' }) });
  const denied = await explained(t, free);
  matches(t, denied, { user, model: 'free', outcome: 'policy_denied', reason: /not-free/ });
  t.strictSame(denied.rules, ['not-free']);
  matches(t, free.text, containing(denied.decision));
  t.match((await halo('calls', denied.requestId)).out, /^reason +Halos denied .*not-free/m);
  matches(t, (await get(`/search?q=${denied.requestId}`)).items, [{ kind: 'call' }]);

  const [stream] = await gateway.begin(credential, streamOf('messages'));
  await site.kill(t, 'model', 'claude');
  const cut = await explained(t, await stream.ended);
  matches(t, cut, { outcome: 'killed', kill: 'model:claude', estimated: true });
  t.equal(cut.microusd, (await site.spent(user)).used);

  await site.setLimit(user, 1);
  matches(t, await explained(t, await gateway.call(credential)), {
    outcome: 'insufficient_quota',
    budget: 'spend',
    subject: user,
    reason: /is full/,
  });
  await site.kill(t, 'user', user);
  for (const attempt of ['first', 'second']) {
    const killed = await explained(t, await gateway.call(credential));
    matches(t, killed, { user, outcome: 'killed', kill: `user:${user}` }, attempt);
  }
});

t.test('tool calls and tunnels are recorded, and their names are escaped in output', async (t) => {
  const { credential, user } = await site.device('eve\u202e');
  const params = { name: '=1+1', arguments: { secret: 'confidential' } };
  const body = { jsonrpc: '2.0', id: 1, method: 'tools/call', params };
  const headers = { 'x-halo-session': '=cmd|"x"', 'content-type': 'application/json' };
  const tool = await explained(
    t,
    await gateway.call(credential, { path: '/mcp/ops', body, headers }),
  );
  matches(t, tool, { kind: 'tool', user, tool: 'ops/=1+1', outcome: 'policy_denied' });
  t.notMatch(JSON.stringify(tool), 'confidential');
  const proxy = await gateway.inner.egress.listen({ host: '127.0.0.1', port: 0 });
  const host = new URL(site.provider.url).host;
  await (await openTunnel(proxy, host, `Bearer ${credential}`)).closed;
  await gateway.settled();
  matches(t, (await get(`/calls?user=${encodeURIComponent(user)}`)).items[0], {
    kind: 'tunnel',
    host,
    outcome: 'policy_denied',
  });
  matches(t, (await halo('calls', '--user', user)).out, containing('eve\ufffd '));
  matches(t, (await halo('calls', '--user', user, '--csv')).out, containing(`"'=cmd|""x"""`));
});

t.test('halo reports spend, follows calls and explains invalid input', async (t) => {
  const { credential, user } = await site.device();
  const ids = [];
  const send = async () => (await gateway.call(credential)).headers['x-halo-request-id'];
  ids.push(await send());
  await gateway.settled();
  let out = '';
  const args = ['calls', '--user', user, '--follow', '--json'];
  const following = runHalo([...args, '--url', site.server.url, '--token-file', tokenFile], {
    environment: {},
    err: () => undefined,
    out: (text) => {
      out += text;
      if (out.split('\n').length > 3) throw new Error('enough');
    },
  }).catch(() => undefined);
  for (const lines of [1, 2]) {
    await eventually(() => out.split('\n').length > lines, WITHIN_MS, 'the call');
    ids.push(await send());
    await gateway.settled();
  }
  await following;
  t.strictSame(
    out
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line).requestId),
    ids,
  );
  const { out: table } = await halo('spend', '--by', 'model', '--user', user, '--since', '2d');
  t.match(table, /^MODEL +COST.*\nmini +\$0\.0012 +3 +300 +0% +60\nTotal: \$0\.0012 /);
  matches(
    t,
    (await halo('spend', '--user', user, '--csv')).out,
    containing(`\r\n"${user}",3,300,0,60,1200,0,0`),
  );
  matches(t, await halo('spend', '--since', '2020-01-01', '--csv'), { err: /no longer kept/ });
  matches(t, await halo('spend', '--by', 'color'), { exitCode: 2, err: /list of day, user/ });
  matches(t, await halo('spend', '--since', '2026-02-30'), { exitCode: 2, err: /--since must be/ });
  matches(t, await halo('spend', '--since', '2999-01-01'), { exitCode: 1, err: /is after/ });
  matches(t, await halo('calls', 'req_missing'), { exitCode: 1, out: /No calls found/ });
  matches(t, await get('/spend?by=color'), { code: 'validation_failed' });
  matches(t, await get('/calls?cursor=x'), { code: 'cursor_invalid' });
});

/** Runs the bundle, so that the span exporter is tested as it is shipped. */
async function tracedGateway(t: Test, endpoint: string): Promise<HaloServer> {
  const files = await site.gatewayFiles();
  const args = [
    PROGRAM,
    'serve',
    '--config-file',
    join(files, 'gateway.yaml'),
    '--listen',
    '127.0.0.1:0',
    '--server-url',
    site.server.url,
    '--gateway-token-file',
    join(files, 'token'),
    '--usage-dir',
    join(files, 'usage'),
    '--ready-file',
    join(files, 'ready'),
  ];
  const environment = { OTEL_EXPORTER_OTLP_ENDPOINT: endpoint, OTEL_SERVICE_NAME: 'edge' };
  const traced = HaloServer.run(args, join(files, 'ready'), environment);
  t.teardown(() => traced.stop('SIGKILL'));
  await traced.ready();
  return traced;
}

t.test(
  'spans decode with the official definitions, and a silent collector affects no call',
  async (t) => {
    const bodies: Buffer[] = [];
    const collector = createServer(async (request) => {
      if (request.url === '/v1/traces') bodies.push(await buffer(request));
    });
    await once(collector.listen(0, '127.0.0.1'), 'listening');
    t.teardown(() => collector.close().closeAllConnections());
    const traced = await tracedGateway(
      t,
      `http://127.0.0.1:${(collector.address() as AddressInfo).port}`,
    );
    const { credential, user } = await site.device();
    const trace = '4bf92f3577b34da6a3ce929d0e0e4736';
    const parent = '00f067aa0ba902b7';
    const headers = { traceparent: `00-${trace}-${parent}-00`, tracestate: 'a=confidential' };
    await call(traced.url, credential, { ...streamOf('messages'), headers });
    await eventually(() => bodies.length > 0, WITHIN_MS, 'a span');
    const { opentelemetry } = createRequire(import.meta.url)(
      'otlp-definitions/build/src/generated/root.js',
    );
    const { ExportTraceServiceRequest } = opentelemetry.proto.collector.trace.v1;
    const [{ resource, scopeSpans }] = ExportTraceServiceRequest.decode(bodies[0]).resourceSpans;
    const valuesOf = ({ attributes }: any) =>
      Object.fromEntries(
        attributes.map(({ key, value }: any) => [key, String(value[value.value])]),
      );
    const [span] = scopeSpans[0].spans;
    t.equal(valuesOf(resource)['service.name'], 'edge');
    t.strictSame(
      [span.name, span.kind, span.traceId.toString('hex'), span.parentSpanId.toString('hex')],
      ['chat claude', 3, trace, parent],
    );
    matches(t, valuesOf(span), {
      'gen_ai.operation.name': 'chat',
      'gen_ai.provider.name': 'anthropic',
      'gen_ai.request.model': 'claude',
      'gen_ai.usage.input_tokens': '100',
      'gen_ai.usage.output_tokens': '20',
      'halos.user': user,
      'halos.cost.microusd': `${COST}`,
    });
    for (const secret of ['confidential', 'Hello', credential, PROVIDER_KEY]) {
      t.notOk(bodies[0]!.includes(secret));
    }
    t.equal((await call(traced.url, credential)).outcome, '200');
    t.equal(await traced.stop(), 0);
  },
);

t.test('only a usable endpoint turns spans on', async (t) => {
  const on = { OTEL_EXPORTER_OTLP_ENDPOINT: 'http://127.0.0.1:4318' };
  t.equal(spanProtocol({}), undefined);
  t.equal(spanProtocol({ ...on, OTEL_SDK_DISABLED: 'TRUE' }), undefined);
  t.equal(spanProtocol({ ...on, OTEL_EXPORTER_OTLP_TRACES_PROTOCOL: 'http/json' }), 'http/json');
  t.throws(() => spanProtocol({ ...on, OTEL_EXPORTER_OTLP_PROTOCOL: 'grpc' }), /http\/protobuf/);
  t.throws(() => spanProtocol({ OTEL_EXPORTER_OTLP_ENDPOINT: 'collector:4318' }), /must be a URL/);
});
