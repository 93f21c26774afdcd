/** The overview reports replicas that lack a key or an address that their policy needs. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { newTokenKeyPem } from '#actors/agents/options.js';
import { WITHIN_MS } from '../../fixtures/gateway/site.js';
import { startCluster } from '../../fixtures/postgres/database.js';
import { eventually, HaloServer, newInstallation } from '../../fixtures/programs/halo-server.js';
import { NewSetup } from '../../fixtures/programs/new-setup.js';

const setup = await NewSetup.init(t, ['anthropic']);
const policy = join(setup.home, 'halos/policy');
writeFileSync(join(policy, 'connections.yaml'), 'servers: [{name: a, url: "https://a.example"}]');
const cluster = await startCluster();
t.teardown(() => cluster.stop());
const installation = newInstallation();
const TOKEN_KEYS = { old: newTokenKeyPem(), new: newTokenKeyPem() };
const CONNECTION_KEYS = { old: `${'a'.repeat(43)}\n`, new: `${'b'.repeat(43)}\n` };
const URL_OPTION = ['--public-url', 'https://halo.example.com'];

/** The options of a replica that has these keys, in this order. */
function withKeys(...names: ('old' | 'new')[]): string[] {
  return Object.entries({ token: TOKEN_KEYS, connection: CONNECTION_KEYS }).flatMap(
    ([kind, keys]) => {
      const file = join(setup.home, [kind, ...names].join('-'));
      writeFileSync(file, names.map((name) => keys[name]).join(''));
      return [`--${kind}-key-file`, file];
    },
  );
}

/** The titles of the problems of replicas with these options, without the replicas' names. */
async function problemsOf(t: Test, ...replicas: string[][]): Promise<string[]> {
  const { ownerUrl } = await cluster.emptyDatabase();
  const urlFile = join(setup.home, 'database-url');
  writeFileSync(urlFile, ownerUrl);
  const storage = ['--database-url-file', urlFile, '--auto-migrate'];
  const servers = await Promise.all(
    replicas.map((options) => HaloServer.start(installation, storage, options)),
  );
  t.teardown(() => Promise.all(servers.map((server) => server.stop('SIGKILL'))));
  let overview: any;
  const hasAll = async () => {
    overview = (await servers[0]!.admin('GET', '/api/v1/overview')).json;
    return overview.replicas?.length === servers.length;
  };
  await eventually(hasAll, WITHIN_MS, 'the replicas');
  return overview.problems
    .filter(({ code }: any) => /^replica(_setting_missing|s_differ)$/.test(code))
    .map(({ title }: any) => title.replace(/ \S+ \(…\w+\)/, ''))
    .sort();
}

const POLICY = ['--policy-dir', policy];
const BEHIND_PROXY = ['--trusted-proxies', '127.0.0.1/32'];
const complete = (...keys: ('old' | 'new')[]) => [...POLICY, ...URL_OPTION, ...withKeys(...keys)];

t.test('a replica shows what another one lacks', async (t) => {
  t.strictSame(await problemsOf(t, complete('old'), [...POLICY, ...BEHIND_PROXY]), [
    'Replica has no connection key',
    'Replica has no public URL',
    'Replica has no token key',
  ]);
});

t.test('no step of a rotation is a problem', async (t) => {
  t.strictSame(await problemsOf(t, complete('old'), complete('old', 'new')), []);
  t.strictSame(await problemsOf(t, complete('old', 'new'), complete('new', 'old')), []);
});

t.test('a key in use that another replica lacks is, and so is another URL', async (t) => {
  const other = [...complete('new', 'old'), '--public-url', 'https://other.example.com'];
  t.strictSame(await problemsOf(t, complete('old'), other), [
    'Replicas have different connection keys',
    'Replicas have different public URLs',
    'Replicas have different token keys',
  ]);
});

t.test('replicas without these features, and a laptop’s setup, have no problem', async (t) => {
  t.strictSame(await problemsOf(t, BEHIND_PROXY, [...URL_OPTION, ...withKeys('old')]), []);
  await setup.up();
  const { problems } = await setup.admin('GET', '/overview');
  t.strictSame(
    problems.filter(({ code }: any) => code.startsWith('replica')),
    [],
  );
});
