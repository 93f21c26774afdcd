/** Who may read which calls, and that records and totals survive an import. */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { BLOCK_WEIGHT } from '#actors/calls/call-store.js';
import { runHalo } from '#apps/halo/program.js';
import { portalOptions, signIn } from '../../apps/server/fixtures/portal.js';
import { containing, matches } from '../../fixtures/match.js';
import { openDatabases } from '../../fixtures/postgres/database.js';
import { eventually, HaloServer, newInstallation } from '../../fixtures/programs/halo-server.js';
import { importAndRetire } from '../../fixtures/programs/import.js';
import { urlFileOf } from '../../fixtures/programs/run-in-process.js';

const installation = newInstallation();
const dataDir = join(installation.directory, 'data');
const { options } = portalOptions();
const server = await HaloServer.start(installation, ['--data-dir', dataDir, '--dev'], options);
t.teardown(() => server.stop('SIGKILL'));
const { token } = (await server.admin('POST', '/api/v1/gateways', { name: 'test' })).json;
const record = (user: string, microusd: number) => ({
  requestId: `req_${microusd}`,
  at: new Date().toISOString(),
  kind: 'model',
  outcome: 'ok',
  user,
  microusd,
  session: 'shared',
  reason: 'é "quoted" \\',
});
const WIDE = '😀'.repeat(256);
const invalid = [
  { ...record('ann', 1), prompt: 'x' },
  record('a\0', 2),
  record('ann', -1),
  null,
  { ...record(WIDE, 3), agent: WIDE, model: WIDE },
];
const origin = { client: 'codex/1.2.3', repository: 'github.com/bob/hobby', promptId: 'p' };
const body = {
  batchId: 'first',
  records: [record('eve', 5), { ...record('bob', 70), ...origin }, ...invalid],
};
const send = async (to: HaloServer) =>
  (await to.call('POST', '/api/v1/calls', { token, body })).json;

t.test('invalid records are skipped, and the rest of their batch is stored', async (t) => {
  t.strictSame(await send(server), { applied: true, refused: 5 });
});

t.test('without a role, a user sees only their own calls', async (t) => {
  const eve = await signIn(server, 'eve');
  for (const path of ['/spend', '/calls', '/calls/sessions']) {
    t.equal((await eve('GET', path)).status, 403);
    t.equal((await eve('GET', `/me${path}?user=bob`)).status, 422);
    const { text } = await eve('GET', `/me${path}${path === '/spend' ? '?by=user' : ''}`);
    matches(t, text, containing('"eve"'));
    t.notMatch(text, '"bob"');
  }
  t.strictSame((await eve('GET', '/me/calls?requestId=req_70')).json.items, []);
  t.equal((await server.call('GET', '/api/v1/calls', { token })).status >= 401, true);
});

t.test('halo spend shows the cost per prompt by repository and client', async (t) => {
  const spend = async (...args: string[]) => {
    let text = '';
    const write = (more: string): void => {
      text += more;
    };
    const access = ['--url', server.url, '--token-file', installation.tokenFile];
    await runHalo(['spend', ...args, ...access], {
      out: write,
      err: () => undefined,
      environment: {},
    });
    return text;
  };
  const table = await spend('--by', 'repository,client');
  t.match(table, /^REPOSITORY +CLIENT +COST +PROMPTS +PER PROMPT +CALLS +INPUT/);
  t.notMatch(table, /^.{81}/m);
  t.match(table, /\nother +codex\/1.2.3 +\$0.00007 +1 +\$0.00007 +1 /);
  t.match(table, /repositories\.yaml/);
  const [names, row] = (await spend('--client', 'codex/1.2.3', '--csv')).split(/\r?\n/);
  t.match(names, /Microusd","prompts","promptMicrousd","microusdPerPrompt","cachedShare",/);
  t.equal(row, '"bob",1,0,0,0,70,0,0,1,70,70,"",0,0,0,0.00007');
  t.match(await spend('--csv'), /,"fallbackMicrousd","cacheWrite/, 'newer columns come last');
});

/** Sends enough records that the earlier ones move into a block on disk. */
async function fillBlock(): Promise<void> {
  const records = Array.from({ length: 100 }, () => record('flo', 0));
  for (let sent = 0; sent <= BLOCK_WEIGHT; sent += records.length) {
    await server.call('POST', '/api/v1/calls', { token, body: { batchId: `b${sent}`, records } });
  }
  const folder = join(dataDir, 'activity');
  await eventually(() => existsSync(folder) && readdirSync(folder).length > 0, 30_000, 'a block');
}

t.test('an import keeps records, totals and which batches were counted', async (t) => {
  await fillBlock();
  // A fixed range, because the default one changes at midnight.
  const [from, to] = [-1, 1].map((days) => new Date(Date.now() + days * 86_400_000).toISOString());
  const range = `from=${from?.slice(0, 10)}&to=${to?.slice(0, 10)}`;
  const paths = [
    '/calls?user=eve',
    '/calls?user=bob',
    `/spend?by=day,user,repository,client&${range}`,
    '/calls/sessions?user=bob',
  ];
  const read = (one: HaloServer) =>
    Promise.all(paths.map(async (path) => (await one.admin('GET', `/api/v1${path}`)).json));
  const before = await read(server);
  t.equal(before[0].items.length, 1);
  t.equal(before[2].total.microusd, 75);
  await server.stop();
  const databases = await openDatabases();
  t.teardown(() => databases.stop());
  const urlFile = urlFileOf((await databases.database()).url);
  matches(t, await importAndRetire(dataDir, urlFile, installation.keyFile), { exitCode: 0 });
  const replica = await HaloServer.start(installation, ['--database-url-file', urlFile], options);
  t.teardown(() => replica.stop('SIGKILL'));
  matches(t, await send(replica), { applied: false });
  t.strictSame(await read(replica), before);
});
