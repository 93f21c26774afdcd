/** Open uploads of unverified callers cost a real server and a real gateway little memory. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import t, { type Test } from 'tap';
import { ENDPOINTS } from '#apps/gateway/models/endpoints.js';
import { HOOK_PATH } from '#apps/server/agent-sign-in/hook-route.js';
import { usageOf } from '#load/harness/process-usage.js';
import { startSite } from '../apps/server/agent-sign-in/site.js';
import { eventOf, SignedIn } from '../fixtures/agents/sign-in.js';
import { GATEWAY_URL, GatewaySite, spawnPatientGateway } from '../fixtures/gateway/site.js';
import { freshSecret } from '../fixtures/http/http-front.js';
import { bearerHeaders, unissuedCredentials } from '../fixtures/http/route-credentials.js';
import { headOf } from '../fixtures/http/wire-client.js';
import { matches } from '../fixtures/match.js';
import type { HaloServer } from '../fixtures/programs/halo-server.js';

const UPLOADS = 200;
/** Together, these bodies are six times the allowed growth. */
const BODY = Buffer.alloc(3_000_000, ' ');
const VALID_BYTES = 15_000_000;
const GROWTH_BYTES_MAX = 100_000_000;

/**
 * Sends all but the last byte of each upload, to the paths in turn. A whole upload precedes it on
 * the same connection, which makes the kernel's buffers grow. Resolves with the growth of the
 * program's memory at its highest, once each upload is sent or cut off.
 */
async function growthUnderUploads(
  t: Test,
  { url, pid }: HaloServer,
  paths: readonly string[],
  { authorization }: Readonly<Record<string, string>>,
): Promise<number> {
  const before = usageOf(pid).rssBytes;
  let highest = before;
  const sample = (): void => {
    highest = Math.max(highest, usageOf(pid).rssBytes);
  };
  const sockets: Socket[] = [];
  t.teardown(() => {
    for (const socket of sockets) socket.destroy();
  });
  const sampling = setInterval(sample, 50);
  const upload = (socket: Socket, at: number, length: number): Promise<unknown> => {
    const lines = [`Authorization: ${authorization}`, `Content-Length: ${length}`];
    socket.write(headOf(`POST ${paths[at % paths.length]}`, ...lines));
    return new Promise((resolve) => socket.write(BODY, resolve));
  };
  for (let at = 0; at < UPLOADS; at += 1) {
    const socket = connect(Number(new URL(url).port), '127.0.0.1').on('error', () => undefined);
    sockets.push(socket);
    await Promise.all([once(socket, 'data'), upload(socket, at, BODY.length)]);
  }
  await Promise.all(sockets.map((socket, at) => upload(socket, at, BODY.length + 1)));
  clearInterval(sampling);
  sample();
  t.comment(`The memory grew by ${Math.round((highest - before) / 1e6)} MB.`);
  return highest - before;
}

for (const front of ['auto', 'portable']) {
  t.test(`a server stays small, and serves a large hook call (front end: ${front})`, async (t) => {
    const { one, reviewer } = await startSite(t, 'files', {}, ['--front', front]);
    const ann = await SignedIn.through(one, await reviewer('ann'));
    const [unissued = {}] = unissuedCredentials({ callers: ['hook'] });
    t.ok((await growthUnderUploads(t, one, [HOOK_PATH], unissued)) < GROWTH_BYTES_MAX);
    const content = 'a'.repeat(VALID_BYTES);
    const write = eventOf('Write', { file_path: '/Users/ann/shop/a', content });
    matches(t, await ann.send(one, write), { status: 200, decision: 'allow' });
  });
}

t.test('a gateway stays small on every route that takes a body', async (t) => {
  const site = await GatewaySite.start(t);
  const config = { publicUrl: GATEWAY_URL, mcp: [{ name: 'ops', url: site.provider.url }] };
  const gateway = spawnPatientGateway(await site.gatewayFiles(config), site.server.url);
  t.teardown(() => gateway.stop('SIGKILL'));
  await gateway.ready();
  const paths = [...ENDPOINTS.map(({ path }) => `/v1${path}`), '/mcp/ops', '/v1/files'];
  const unissued = bearerHeaders(freshSecret('device'));
  t.ok((await growthUnderUploads(t, gateway, paths, unissued)) < GROWTH_BYTES_MAX);
});
