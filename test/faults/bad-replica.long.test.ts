/** Every client keeps working behind every shipped balancer, while one replica of two is bad. */
import { chmodSync } from 'node:fs';
import t from 'tap';
import { hasCaddy } from '../deploy/fixtures/caddy.js';
import { hasHaproxy } from '../deploy/fixtures/haproxy.js';
import { agentSite } from '../fixtures/agents/site.js';
import { WITHIN_MS } from '../fixtures/gateway/site.js';
import { StandIn } from '../fixtures/gateway/stand-in.js';
import { STARTER } from '../fixtures/hooks/starter.js';
import { hasChromium, startChromium } from '../fixtures/http/chromium.js';
import { hasNginx } from '../fixtures/http/nginx.js';
import { requireInstalled } from '../fixtures/installed.js';
import { keepAlive } from '../fixtures/keep-alive.js';
import { newInstallation, pause } from '../fixtures/programs/halo-server.js';
import { CLIENTS, USER, type Work } from './balanced-clients.js';
import { startBalancers } from './balancers.js';
import { type Replica, Site } from './site.js';

/** Work that starts this long after a fault must succeed. */
const GRACE_MS = 5_000;
/** Each client then starts new work for this long. */
const CHECKED_MS = 5_000;
const BETWEEN_MS = 250;
/** A balancer notices within this time that a replica is back. */
const RISE_MS = 1_500;
/** The faults take turns at the replicas. In two rounds, each fault meets each replica. */
const ROUNDS = Number(process.env['ROUNDS'] ?? 1);

const POLICY = {
  ...STARTER,
  'models.cedar': 'permit (principal is User, action == Action::"model:call", resource);',
  'halos.yaml': 'hooks: {mode: enforce, onOutage: allow}',
  'workloads.yaml': JSON.stringify({
    personal: [{ agent: 'claude-code', scope: [], audiences: ['halo:gateway'], teams: ['staff'] }],
  }),
  'teams.yaml': JSON.stringify({ teams: [{ name: 'staff', users: [USER] }] }),
  'budgets.yaml': 'budgets: [{name: spend, unit: microusd, period: total, limit: 1000000000}]',
};

/** Each starts a fault, and returns the function that ends it. */
const FAULTS: Readonly<Record<string, (replica: Replica) => () => void>> = {
  'has its database connections reset': ({ proxy }) => {
    proxy.refuse();
    return () => proxy.heal();
  },
  'has a silent link to its database': ({ proxy }) => {
    proxy.goSilent();
    return () => proxy.heal();
  },
  'is hung': ({ server }) => {
    server.signal('SIGSTOP');
    return () => server.signal('SIGCONT');
  },
};

/** Repeats the work for `CHECKED_MS`, at least once, and returns its failures. */
async function failuresOf([name, work]: readonly [string, Work]): Promise<string[]> {
  const failures: string[] = [];
  const endMs = Date.now() + CHECKED_MS;
  do {
    await work().catch(({ message }: Error) => failures.push(`${name}: ${message}`));
    await pause(BETWEEN_MS);
  } while (Date.now() < endMs);
  return failures;
}

keepAlive(t);
const isInstalled = hasCaddy() && hasHaproxy() && hasNginx() && hasChromium();

t.test('one bad replica', async (t) => {
  if (!requireInstalled(t, 'Caddy, HAProxy, nginx or Chromium', isInstalled)) return;
  const { options } = agentSite(newInstallation().directory, POLICY);
  const site = await Site.start({ replicas: 2, extra: () => options });
  chmodSync(site.halo.installation.tokenFile, 0o600);
  const provider = await StandIn.start();
  t.teardown(() => Promise.all([site.stop(), provider.close()]));
  const ports = site.replicas.map(({ server }) => Number(new URL(server.url).port));
  const balancers = await startBalancers(t, ports as [number, number]);
  const chromium = await startChromium([], 0);
  t.teardown(() => chromium.stop());
  const killed: string[] = [];
  const clients: [string, Work][] = [];
  for (const { name, url, forwards } of balancers) {
    for (const [client, start] of Object.entries(CLIENTS[forwards])) {
      const work = await start({ t, site, provider, chromium, killed }, url);
      clients.push([`${client} behind ${name}`, work]);
    }
  }
  const failures = async () => (await Promise.all(clients.map(failuresOf))).flat();
  t.strictSame(await failures(), [], 'without a fault');

  for (let round = 0; round < ROUNDS; round += 1) {
    for (const [turn, [fault, begin]] of Object.entries(FAULTS).entries()) {
      const at = (round + turn) % site.replicas.length;
      await t.test(`replica ${at + 1} ${fault}`, async (t) => {
        const end = begin(site.replicas[at]!);
        await pause(GRACE_MS);
        t.strictSame(await failures(), []);
        const { json } = await site.replicas[1 - at]!.server.admin('GET', '/api/v1/kill-list');
        const stored = new Set(json.entries.map(({ id }: any) => id));
        t.strictSame(
          killed.filter((id) => !stored.has(id)),
          [],
          `${killed.length} confirmed kills are stored`,
        );
        end();
        await site.ready(WITHIN_MS);
        await pause(RISE_MS);
      });
    }
  }
});
