/** A killed replica is listed and reported; one that shut down, or a restored one, is not. */
import { hostname } from 'node:os';
import t, { type Test } from 'tap';
import { publishStatus } from '#actors/leader/replica-status.js';
import { runHaloServer } from '#apps/server/commands/program.js';
import { hasChromium, startChromium } from '../../fixtures/http/chromium.js';
import { ConsoleTab } from '../../fixtures/http/console-tab.js';
import { requireInstalled } from '../../fixtures/installed.js';
import { matches } from '../../fixtures/match.js';
import { openStore } from '../../fixtures/postgres/stores.js';
import { startReplicas } from '../../fixtures/programs/halo-cluster.js';
import { ADMIN_TOKEN, eventually, type HaloServer } from '../../fixtures/programs/halo-server.js';
import { runInProcess, urlFileOf } from '../../fixtures/programs/run-in-process.js';

/** A status lasts 20 s. */
const WITHIN_MS = 40_000;

const cluster = await startReplicas(3);
t.teardown(() => cluster.stop());
const [survivor, stopped, killed] = cluster.servers as [HaloServer, HaloServer, HaloServer];
const store = openStore(t, cluster.database.url);
const get = async (path: string, server = survivor): Promise<any> =>
  (await server.admin('GET', `/api/v1${path}`)).json;
const reported = async (): Promise<any[]> =>
  (await get('/overview')).problems?.filter(({ code }: any) => code === 'replica_vanished');
const killedId: string = (await get('/status', killed)).replica;
const other = { version: '1.1.0', backend: 'postgres', ready: true, reasons: [], leases: [] };
const statusOf = (id: string) => ({ ...other, id, startedAtMs: 1, policy: { issues: [] } });

/** As release 1.1 does: a status without a host, actors or a presence. */
async function publishAsOldRelease(id: string, ttlMs: number): Promise<void> {
  const document = { kind: 'replica-status', id, body: JSON.stringify(statusOf(id)) };
  await store.commit({ streams: [], position: await store.position() }, ({ storeTimeMs }) => ({
    documents: [{ op: 'put', ...document, expiresAtMs: storeTimeMs + ttlMs }],
  }));
}

t.test('only a replica that did not shut down has vanished', async (t) => {
  await eventually(async () => (await get('/replicas')).items.length === 3, WITHIN_MS);
  for (const { host, actors } of (await get('/replicas')).items) {
    t.equal(host, hostname());
    const devices = actors.find(({ name }: any) => name === 'devices');
    matches(t, devices, { thread: /^actors-/, restarts: 0, threadRestarts: 0 });
  }
  await publishAsOldRelease('rep_old', 1);
  await stopped.stop();
  await publishStatus(store, { status: statusOf('rep_slow'), ttlMs: 600_000 });
  await killed.stop('SIGKILL');
  t.strictSame((await get('/replicas')).vanished, []);
  await eventually(async () => (await reported()).length > 0, WITHIN_MS, 'the problem');
  matches(t, await reported(), [{ severity: 'warning', subject: { id: killedId } }]);
  matches(t, (await get('/replicas')).vanished, [{ id: killedId, host: hostname() }]);
  const left = await store.listDocuments('replica-presence', '', 10);
  t.equal(left.length, 3, 'the stopped replica left no presence');
  await publishStatus(store, { status: statusOf('rep_slow'), ttlMs: 0, hasCrashed: true });
  matches(t, (await get('/replicas')).vanished, [{ id: 'rep_slow' }, { id: killedId }]);
  await publishStatus(store, { status: statusOf('rep_slow'), ttlMs: 0 });
});

async function systemScreen(t: Test): Promise<void> {
  await publishAsOldRelease('rep_old', 600_000);
  const chromium = await startChromium([], 0);
  t.teardown(() => chromium.stop());
  const tab = await ConsoleTab.open(chromium, survivor.url);
  const { page } = tab;
  await tab.load('');
  await page.getByLabel('Admin token').fill(ADMIN_TOKEN);
  await page.keyboard.press('Enter');
  await tab.row('vanished without shutting down').getByRole('link').click();
  const table = (name: string) => page.getByRole('table', { name, exact: true });
  await tab.sees(killedId.slice(-8), table('Vanished replicas'));
  await tab.sees('Leader', table('Replicas').getByRole('row').filter({ hasText: hostname() }));
  t.equal(await table('Replicas').getByText('Leader').count(), 1);
  const row = table('Actors').getByRole('row').filter({ hasText: 'kill-list' });
  t.match(
    (await row.getByRole('cell').allTextContents()).join(' '),
    /^kill-list\s+actors-\d\s+Running\s+\d+\s+\d+\s+\d+\.\d\s+\S+\s+0$/,
  );
  t.strictSame(await tab.accessibilityFindings(), []);
  await page.getByLabel('Replica', { exact: true }).selectOption('rep_old');
  await tab.sees('reports no actors');
  t.strictSame(tab.faults, []);
  await tab.close();
}

if (requireInstalled(t, 'chromium', hasChromium())) {
  t.test('the System screen shows hosts, the leader, a vanished replica and actors', systemScreen);
}

t.test('the replicas of a restored backup have not vanished', async (t) => {
  const urlFile = urlFileOf(cluster.database.url);
  await runInProcess(runHaloServer, ['migrate', '--new-epoch', '--database-url-file', urlFile]);
  await eventually(async () => (await reported())?.length === 0, WITHIN_MS, 'no problem');
  t.strictSame((await get('/replicas')).vanished, []);
});

t.test('the overview compares the policies that replicas have published', async (t) => {
  for (const digest of ['old', 'new']) {
    const policy = { digest, issues: [] };
    const status = { ...statusOf(`rep_${digest}`), policy, recentPolicies: [digest] };
    await publishStatus(store, { status, ttlMs: 600_000 });
  }
  const problem = async (): Promise<any> =>
    (await get('/overview')).problems?.find(({ code }: any) => code === 'policy_differs');
  await eventually(async () => (await problem()) !== undefined, WITHIN_MS, 'the problem');
  t.equal((await problem()).detail, '…rep_new uses policy new, but …rep_old uses policy old.');
});
