/** When a thread of a real server dies, either it is replaced or the whole process exits. */
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { policyFiles } from '../fixtures/policy-files.js';
import { eventually, HaloServer, newInstallation } from '../fixtures/programs/halo-server.js';

/** A replacement thread reloads its modules after a backoff that starts small. */
const REPLACED_WITHIN_MS = 60_000;
/** Crashes of one actor per minute before the process exits. */
const CRASHES_MAX = 5;

type Death = 'throw' | 'exit' | 'exhaust-memory';

interface Faulty {
  readonly server: HaloServer;
  readonly credential: string;
  /** Makes a thread fail; see `fixtures/faulty-threads.ts`. */
  order(thread: string, fault: Death | `${Death}-on-list` | 'bug'): void;
  /** Returns 'in', an error code, or 'lost' if the connection broke. */
  ask(): Promise<string>;
}

async function start(t: Test, extra: readonly string[] = []): Promise<Faulty> {
  const folder = mkdtempSync(join(tmpdir(), 'halo-faults-'));
  const data = mkdtempSync(join(tmpdir(), 'halo-data-'));
  const preload = new URL('./fixtures/faulty-threads.js', import.meta.url).href;
  const server = HaloServer.spawn(
    newInstallation(),
    ['--data-dir', data],
    ['--front-threads', '1', '--actor-threads', '1', ...extra],
    undefined,
    { NODE_OPTIONS: `--import=${preload}`, HALO_TEST_FAULTS: folder },
  );
  t.teardown(() => server.stop('SIGKILL'));
  await server.ready();
  const { credential } = await server.enroll();
  return {
    server,
    credential,
    order: (thread, fault) => writeFileSync(join(folder, `${thread}-${fault}`), ''),
    ask: () => listThenAuthenticate(server, credential).catch(() => 'lost'),
  };
}

/** Lists devices first: authentication may be cached, but a list always reaches the actor. */
async function listThenAuthenticate(server: HaloServer, credential: string): Promise<string> {
  const { status, json } = await server.admin('GET', '/api/v1/devices?limit=1');
  return status === 200 ? server.authenticate(credential) : json.code;
}

/** Sends requests until a thread has died and been replaced. Returns the failures seen. */
async function untilReplaced({ server, ask }: Faulty): Promise<string[]> {
  const results = new Set<string>();
  await eventually(
    async () => {
      const outcome = await ask();
      if (outcome !== 'in') results.add(outcome);
      return results.size > 0 && outcome === 'in';
    },
    REPLACED_WITHIN_MS,
    'service by another thread',
  );
  await eventually(
    async () => (await server.call('GET', '/readyz').catch(() => undefined))?.status === 200,
    REPLACED_WITHIN_MS,
    'readiness',
  );
  return [...results];
}

for (const fault of ['throw', 'exit', 'exhaust-memory'] as const) {
  t.test(
    `an actor thread that ends by ${fault} is replaced without denying a device`,
    async (t) => {
      const faulty = await start(t);
      faulty.order('actors-0', `${fault}-on-list`);
      const results = await untilReplaced(faulty);
      for (const code of results) {
        t.ok(['actor_restarted', 'store_unavailable', 'deadline_exceeded'].includes(code), code);
      }
      await faulty.server.enroll();
      t.equal(faulty.server.exited, false);
    },
  );
}

t.test('the last valid policy survives the loss of the decision thread', async (t) => {
  const policies = mkdtempSync(join(tmpdir(), 'halo-policy-'));
  for (const { name, text } of policyFiles()) writeFileSync(join(policies, name), text);
  const faulty = await start(t, ['--policy-dir', policies]);
  const { server } = faulty;
  const digest = async (): Promise<unknown> =>
    (await server.admin('GET', '/v1/status')).json.policy.digest;
  const before = await digest();
  writeFileSync(join(policies, 'bad.cedar'), 'permit (principal, action, resource);');
  const rejection = /The policy was rejected/g;
  const isRejected = (times: number) => (): boolean =>
    (server.output.match(rejection)?.length ?? 0) >= times;
  await eventually(isRejected(1), REPLACED_WITHIN_MS, 'a policy rejection');
  faulty.order('actors-0', 'exit-on-list');
  await untilReplaced(faulty);
  await eventually(isRejected(2), REPLACED_WITHIN_MS, 'the next thread’s rejection');
  t.equal(await digest(), before);
  const { json } = await server.admin('POST', '/api/v1/decisions', {
    principal: { type: 'Agent', id: 'a' },
    action: 'tool:call',
    resource: { type: 'Tool', id: 'search' },
  });
  t.match(json, { decision: 'allow', reasons: ['agents-call-tools'] });
});

t.test('an actor with a bug is restarted, and its caller fails immediately', async (t) => {
  const faulty = await start(t);
  faulty.order('actors-0', 'bug');
  t.same(await untilReplaced(faulty), ['actor_restarted']);
  t.match(faulty.server.output, /An actor crashed and is restarting/);
  await eventually(async () => {
    const status = await faulty.server.admin('GET', '/v1/status');
    const devices = status.json.actors.find(({ name }: { name: string }) => name === 'devices');
    return devices.state === 'running' && devices.restarts === 1;
  }, REPLACED_WITHIN_MS);
});

t.test('an actor that crashes repeatedly makes the process exit with code 1', async (t) => {
  const faulty = await start(t);
  let crashes = 0;
  while (!faulty.server.exited && crashes <= CRASHES_MAX) {
    faulty.order('actors-0', 'bug');
    crashes += 1;
    if (crashes <= CRASHES_MAX) await untilReplaced(faulty);
    else await eventually(async () => (await faulty.ask()) !== 'in', REPLACED_WITHIN_MS);
  }
  await eventually(() => faulty.server.exited, REPLACED_WITHIN_MS, 'process exit');
  t.equal(await faulty.server.ended(), 1);
  t.equal(crashes, CRASHES_MAX + 1);
  t.match(faulty.server.output, /Exiting after a fatal error/);
});

for (const fault of ['throw', 'exit'] as const) {
  t.test(`an HTTP thread that ends by ${fault} releases its port and is replaced`, async (t) => {
    const faulty = await start(t);
    faulty.order('front-0', `${fault}-on-list`);
    t.same(await untilReplaced(faulty), ['lost'], 'no other thread serves the port');
    await faulty.server.enroll();
    t.equal(await faulty.server.stop(), 0, 'shutdown is still clean');
  });
}

t.test('an HTTP thread that dies without closing its sockets ends the process', async (t) => {
  const faulty = await start(t);
  faulty.order('front-0', 'exhaust-memory');
  await eventually(() => faulty.server.exited, REPLACED_WITHIN_MS, 'process exit');
  const how = await faulty.server.stop();
  t.not(how, 0);
  t.comment(`it ended with ${how}`);
});
