/** A gateway process whose memory the kernel limits to 1 GiB, as its Helm chart does. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import t from 'tap';
import { call, PATHS, requestFor } from '#test/fixtures/gateway/client.js';
import { bodyFor } from '#test/fixtures/gateway/replies.js';
import { GatewaySite, spawnPatientGateway } from '#test/fixtures/gateway/site.js';
import { gitHubToken } from '#test/fixtures/generated-secrets.js';
import { requirePrograms } from '#test/fixtures/installed.js';
import { runSync } from '#test/fixtures/programs/child.js';
import { eventually } from '#test/fixtures/programs/halo-server.js';
import { TAG } from './fixtures/hiding.js';

const MIB = 1024 * 1024;
const LIMIT_BYTES = 1024 * MIB;
const COUNT = 100_000;
/** A caller's share is 256 MiB. */
const FLOOD_BYTES = 320 * MIB;
const WITHIN_MS = 240_000;
const SECRET = { role: 'user', content: gitHubToken('flood') };
const many = (item: unknown) => Array(COUNT).fill(item);
const SHAPES = {
  strings: [{ role: 'user', content: many('tiny one') }],
  blocks: [{ role: 'user', content: many({ type: 'text', text: 'tiny one' }) }],
  messages: many({ role: 'user', content: 'tiny one' }),
};

if (requirePrograms(t, 'prlimit')) {
  const audiences = ['halo:gateway'];
  const personal = [{ agent: 'claude-code', scope: ['read'], audiences, everyone: true }];
  const site = await GatewaySite.start(t, { 'workloads.yaml': JSON.stringify({ personal }) });
  const finish = (response: ServerResponse) =>
    response
      .writeHead(200, { 'content-type': 'application/json' })
      .end(JSON.stringify(bodyFor(PATHS.messages)));
  // The provider keeps each large call waiting, so that the gateway holds all of them together.
  const waiting: ServerResponse[] = [];
  const provider = createServer({ requestTimeout: 0 }, (request, response) => {
    const isLarge = Number(request.headers['content-length']) > MIB;
    request.resume().on('end', () => (isLarge ? waiting.push(response) : finish(response)));
  }).listen(0, '127.0.0.1');
  await once(provider, 'listening');
  t.teardown(() => void provider.close().closeAllConnections());
  const url = `http://127.0.0.1:${(provider.address() as AddressInfo).port}`;
  const providers = [{ name: 'anthropic', dialect: 'anthropic', url, keyFile: 'key' }];
  const models = [
    { name: 'claude', provider: 'anthropic', maxInputTokens: 10_000, maxOutputTokens: 1_000 },
  ];
  const gateway = spawnPatientGateway(
    await site.gatewayFiles({ providers, models }),
    site.server.url,
  );
  t.teardown(() => gateway.stop('SIGKILL'));
  await gateway.ready();
  const bytesOf = (field: string): number => {
    const status = readFileSync(`/proc/${gateway.pid}/status`, 'utf8');
    return 1024 * Number(new RegExp(`${field}:\\s+(\\d+)`).exec(status)?.[1]);
  };
  // This limit also counts the address space that V8 reserves at startup, and never touches.
  const limit = LIMIT_BYTES + bytesOf('VmData') - bytesOf('VmRSS');
  const { code } = runSync('prlimit', ['--pid', `${gateway.pid}`, `--data=${limit}`]);
  if (code !== 0) throw new Error('The memory limit could not be set.');

  const flooding = await site.device();
  const other = await site.device();
  const sent = { token: flooding.credential, body: { agent: 'claude-code', audiences } };
  const path = `/api/v1/agent-credentials?guard=${TAG}&guard_version=2`;
  const guarded = (await site.server.call('POST', path, sent)).json.access_token;
  const send = async (token: string, body: object) =>
    (await call(gateway.url, token, { path: PATHS.messages, body })).outcome;

  for (const [shape, messages] of Object.entries(SHAPES)) {
    for (const isHidden of [false, true]) {
      const name = `a flood of tiny ${shape}${isHidden ? ', with a secret to hide' : ''}`;
      t.test(name, async (t) => {
        const request = requestFor('messages', { messages: [SECRET, ...messages] });
        const body = Buffer.from(JSON.stringify(request));
        const ended: string[] = [];
        const calls = Array.from({ length: FLOOD_BYTES / body.length }, async () => {
          ended.push(await send(isHidden ? guarded : flooding.credential, body));
        });
        const outcomes = new Set<string>();
        const hasArrived = async () => {
          outcomes.add(await send(other.credential, requestFor('messages')));
          return ended.length + waiting.length === calls.length;
        };
        await eventually(hasArrived, WITHIN_MS, 'the whole flood');
        t.strictSame([...outcomes], ['200'], 'another caller is served meanwhile');
        t.strictSame([...new Set(ended)], ['503 overloaded'], 'the excess is rejected');
        t.ok(waiting.length > 0, 'the rest is forwarded');
        for (const response of waiting.splice(0)) finish(response);
        await Promise.all(calls);
        t.ok(bytesOf('VmHWM') < LIMIT_BYTES, `its peak is ${bytesOf('VmHWM') >> 20} MiB`);
      });
    }
  }
}
