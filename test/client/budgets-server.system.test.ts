/** Usage totals stay exact with a real server that crashes and an unreliable network. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { type Budgets, openBudgets } from '../../src/client/gateway.js';
import { seededRandom } from '../../src/runtime/random.js';
import { TcpProxy, type TcpProxyTarget } from '../fixtures/http/tcp-proxy.js';
import { keepAlive } from '../fixtures/keep-alive.js';
import {
  eventually,
  HaloServer,
  newInstallation,
  pause,
} from '../fixtures/programs/halo-server.js';

keepAlive(t);

const CALLS = 150;
const MOST = 50;

const targetOf = ({ url }: HaloServer): TcpProxyTarget => {
  const { hostname: host, port } = new URL(url);
  return { host, port: Number(port) };
};

t.test('every hold is settled or released, and counts once', async (t) => {
  const installation = newInstallation();
  const policy = join(installation.directory, 'policy');
  mkdirSync(policy);
  const spend = '{name: spend, unit: tokens, period: total, limit: 1000000}';
  writeFileSync(join(policy, 'budgets.yaml'), `budgets:\n  - ${spend}\n`);
  const storage = ['--data-dir', join(installation.directory, 'data'), '--policy-dir', policy];
  let server = await HaloServer.start(installation, storage);
  t.teardown(() => server.stop('SIGKILL'));
  const { token } = (await server.admin('POST', '/api/v1/gateways', { name: 'edge' })).json;
  const proxy = await TcpProxy.start(targetOf(server));
  t.teardown(() => proxy.stop());
  const random = seededRandom(3);
  const towards = 'client';
  proxy.breakWithin({ afterBytes: () => random.fraction() * 3_000, towards, how: 'cut' });
  const folder = t.testdir();
  const events: object[] = [];
  const open = (): Budgets =>
    openBudgets({
      url: `http://127.0.0.1:${proxy.port}`,
      token,
      folder,
      holdTimeoutMs: 1_500,
      onEvent: (event) => event.type !== 'delayed' && events.push(event),
    });
  const gateways = [open(), open()];
  let used = 0;
  const seen = new Set<string>();
  const call = async (number: number): Promise<void> => {
    const gateway = gateways[number % 2]!;
    const item = { budget: 'spend', subject: 'ann', amount: MOST };
    const whenAway = number % 3 === 0 ? 'allow' : 'refuse';
    const hold = await gateway.hold([item], { whenAway });
    seen.add(`${hold.allowed ? 'allowed' : 'refused'}${hold.isAway ? ' without an answer' : ''}`);
    if (!hold.allowed) return;
    await pause(random.fraction() * 20);
    if (number % 10 === 1) {
      gateway.release(hold);
      return;
    }
    gateway.settle(hold, [{ ...item, amount: number % MOST }]);
    used += number % MOST;
  };
  const calls = Array.from({ length: CALLS }, async (_, number) => {
    await pause(number * 40);
    await call(number);
  });
  await eventually(() => seen.has('allowed'), 20_000, 'a hold');
  await pause(1_500);
  await server.stop('SIGKILL');
  await eventually(() => seen.size === 3, 20_000, 'unanswered holds');
  server = await HaloServer.start(installation, storage);
  proxy.retarget(targetOf(server));
  await Promise.all(calls);
  proxy.heal();
  for (const gateway of gateways) t.equal(await gateway.close(), 0);
  t.strictSame([...seen].sort(), [
    'allowed',
    'allowed without an answer',
    'refused without an answer',
  ]);
  const budgetState = async () =>
    (await server.admin('GET', '/api/v1/budgets/spend?explain=ann')).json;
  await eventually(async () => (await budgetState()).held === 0, 10_000, 'nothing is held');
  t.equal((await budgetState()).used, used);
  t.same(events, []);
});
