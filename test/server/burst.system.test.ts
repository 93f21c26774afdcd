/** An idle server serves a burst of 2,000 simultaneous requests, whichever actor they reach. */
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { startHaloCluster } from '../fixtures/programs/halo-cluster.js';
import {
  ADMIN_TOKEN,
  HaloServer,
  newInstallation,
  pause,
} from '../fixtures/programs/halo-server.js';

const BURST = 2_000;
/** Long enough for the server to count as idle again. */
const REST_MS = 600;
const POLICY = {
  'schema.cedarschema':
    'entity Agent; entity Tool; action "call" appliesTo { principal: [Agent], resource: [Tool] };',
  'all.cedar':
    '@id("all") permit (principal is Agent, action == Action::"call", resource is Tool);',
  'budgets.yaml': 'budgets: [{ name: spend, unit: tokens, period: 30d, limit: 1000000 }]',
};

type Request = readonly [method: string, path: string, body?: unknown];
const READS = [
  'devices',
  'sessions',
  'requests',
  'directory',
  'kill-list',
  'gateways',
  'approvals',
  'budgets',
  'audit?limit=1',
  'audit/sinks',
  'leases',
  'status',
];
const AS_ADMIN: readonly ((at: number) => Request)[] = [
  ...READS.map((path) => (): Request => ['GET', path]),
  (at) => ['POST', 'enrollment-tokens', { user: `user-${at}` }],
  () => ['POST', 'audit/checkpoint', {}],
  (at) => ['PUT', `kill-list/agent/killed-${at}`, { reason: 'test' }],
];
const AS_GATEWAY: readonly ((at: number) => Request)[] = [
  (at) => {
    const [principal, resource] = ['Agent', 'Tool'].map((type) => ({ type, id: `id-${at}` }));
    return ['POST', 'decisions', { principal, action: 'call', resource }];
  },
  (at) => ['POST', 'budgets/spend/check', { subject: `user-${at}` }],
  (at) => {
    const items = [{ budget: 'spend', subject: `user-${at}`, amount: 1 }];
    return ['POST', 'holds', { id: `hold-${at}`, items }];
  },
];

/** Resolves with `ok`, or with the status and error code. */
function send(socket: Socket, token: string, [method, path, json]: Request): Promise<string> {
  const body = json === undefined ? '' : JSON.stringify(json);
  socket.write(
    `${method} /api/v1/${path} HTTP/1.1\r\nhost: a\r\nauthorization: Bearer ${token}\r\n` +
      `content-type: application/json\r\ncontent-length: ${body.length}\r\n\r\n${body}`,
  );
  return new Promise((resolve) => {
    let text = '';
    socket.removeAllListeners('data').removeAllListeners('close');
    socket.on('close', () => resolve('closed'));
    socket.on('data', (chunk: Buffer) => {
      text += chunk.toString('latin1');
      const length = Number(/content-length: (\d+)\r/i.exec(text)?.[1]);
      const bodyAt = text.indexOf('\r\n\r\n') + 4;
      if (bodyAt < 4 || text.length < bodyAt + length) return;
      const status = text.slice(9, 12);
      resolve(status < '300' ? 'ok' : `${status} ${JSON.parse(text.slice(bodyAt)).code}`);
    });
  });
}

async function checkBursts(t: Test, server: HaloServer): Promise<void> {
  const gateway = (await server.admin('POST', '/api/v1/gateways', { name: 'one' })).json.token;
  const sockets: Socket[] = [];
  t.teardown(() => {
    for (const socket of sockets) socket.destroy();
  });
  while (sockets.length < BURST) {
    // In groups that fit the listen backlog.
    const group = Array.from({ length: 200 }, () =>
      connect(Number(new URL(server.url).port), '127.0.0.1'),
    );
    sockets.push(...group);
    await Promise.all(group.map((socket) => once(socket, 'connect')));
  }
  const bursts = [
    [AS_GATEWAY, gateway],
    [AS_ADMIN, ADMIN_TOKEN],
  ] as const;
  for (const [requests, token] of bursts) {
    for (const request of requests) {
      await pause(REST_MS);
      const results = await Promise.all(sockets.map((one, at) => send(one, token, request(at))));
      const counts: Record<string, number> = {};
      for (const result of results) counts[result] = (counts[result] ?? 0) + 1;
      t.strictSame(counts, { ok: BURST }, request(0).slice(0, 2).join(' '));
    }
  }
}

for (const front of ['native', 'portable']) {
  const installation = newInstallation();
  const policy = join(installation.directory, 'policy');
  mkdirSync(policy);
  for (const [name, text] of Object.entries(POLICY)) writeFileSync(join(policy, name), text);
  const options = ['--policy-dir', policy, '--front', front, '--front-threads', '1'];

  t.test(`a burst is served with the file backend and the ${front} front end`, async (t) => {
    const storage = ['--data-dir', join(installation.directory, 'data')];
    const server = await HaloServer.start(installation, storage, options);
    t.teardown(() => server.stop('SIGKILL').then(() => undefined));
    await checkBursts(t, server);
  });

  t.test(`a burst is served with PostgreSQL and the ${front} front end`, async (t) => {
    const cluster = await startHaloCluster(0);
    t.teardown(() => cluster.stop());
    await checkBursts(t, await cluster.add(options));
  });
}
