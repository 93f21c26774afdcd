/** What `npm pack` puts into the package, and that its installations work without the checkout. */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import t, { type Test } from 'tap';
import { call, streamOf } from '../fixtures/gateway/client.js';
import { MockCloud } from '../fixtures/gateway/mock-cloud.js';
import { MODELS, WITHIN_MS, writeGatewayFiles } from '../fixtures/gateway/site.js';
import { matches } from '../fixtures/match.js';
import { openDatabases } from '../fixtures/postgres/database.js';
import { mustRunSync } from '../fixtures/programs/child.js';
import { eventually } from '../fixtures/programs/halo-server.js';
import { NewSetup } from '../fixtures/programs/new-setup.js';
import { NPM_ENVIRONMENT } from '../fixtures/programs/npm.js';

const INSTALLED_MB_MAX = 100;
/** The SDK has about 70 modules, and each program or thread has one that loads its bundle. */
const UNBUNDLED_MAX = 150;

const QUIETLY = ['--prefer-offline', '--no-audit', '--no-fund'];

const databases = await openDatabases();
t.teardown(() => databases.stop());
const folder = mkdtempSync(join(tmpdir(), 'halos-package-'));
t.teardown(() => rmSync(folder, { recursive: true }));

function run(program: string, args: readonly string[], cwd = '.'): string {
  return mustRunSync(program, args, { cwd, env: NPM_ENVIRONMENT });
}

const packed = run('npm', ['pack', '--ignore-scripts', '--json', '--pack-destination', folder]);
const [{ files, filename }] = JSON.parse(packed) as [
  { files: { path: string }[]; filename: string },
];

t.test('the npm package contains only the native libraries that it needs', async (t) => {
  const binaries = readdirSync('node_modules/@uwsjs').map(
    (name) => `uws_linux_${name.split('-')[1]}_147.node`,
  );
  t.strictSame(
    files
      .map(({ path }) => path)
      .filter((path) => /\.node$|^dist\/src\/native\//.test(path))
      .sort(),
    ['LICENSE', 'NOTICE', ...binaries].map((name) => `dist/src/native/${name}`).sort(),
  );
});

t.test('the npm package contains the bill of materials', async (t) => {
  t.ok(files.some(({ path }) => path === 'dist/src/sbom.cdx.json'));
});

t.test('the npm package has each file that a program opens, and few other modules', async (t) => {
  const paths = files.map(({ path }) => path);
  const opened = run('git', ['grep', '-ohE', "programFile\\('[a-z][^']+'", 'src'])
    .split('\n')
    .flatMap((line) => line.split("'")[1] ?? []);
  t.ok(opened.includes('cli/halod.js'));
  const isPacked = (name: string) => paths.some((path) => path.startsWith(`dist/src/${name}`));
  t.strictSame(
    opened.filter((name) => !isPacked(name)),
    [],
  );
  const unbundled = paths.filter((path) => /^dist\/src\/(?!chunks|apps\/console).*js$/.test(path));
  t.ok(unbundled.length < UNBUNDLED_MAX, `${unbundled.length} modules outside the bundles`);
});

/** Installs into a new project, and returns the path of a program by its name. */
function install(t: Test, source: string): (name: string) => string {
  const project = mkdtempSync(join(folder, 'project-'));
  run('npm', ['install', '--prefix', project, ...QUIETLY, source]);
  const megabytes = Number.parseInt(run('du', ['-sm', 'node_modules'], project), 10);
  t.ok(megabytes <= INSTALLED_MB_MAX, `${megabytes} MB`);
  const sdk = "console.log(await import('halos/gateway'))";
  t.match(run(process.execPath, ['--input-type=module', '-e', sdk], project), /followKillList/);
  const licenses = join(project, 'node_modules/halos/dist/src/THIRD-PARTY-LICENSES.txt');
  t.match(
    readFileSync(licenses, 'utf8'),
    /^@azure\/identity \S+ \(MIT\)\n\nCopyright \(c\) Micro/m,
  );
  return (name) => join(project, 'node_modules/.bin', name);
}

async function governsCallAndKill(t: Test, setup: NewSetup, user: string): Promise<void> {
  await setup.up();
  t.match(setup.output, /"front":"native".*HTTP front end selected/);
  const key = await setup.must('halo', 'key', 'create', user, '--name', 'report');
  const outcome = async () => {
    const sent = streamOf('messages', { model: 'claude-haiku-4-5' });
    return (await call(setup.ready.gatewayUrl, key.trim(), sent)).outcome;
  };
  t.equal(await outcome(), '200');
  t.ok((await setup.spent(user)) > 0, 'the call is charged');
  await setup.must('halo', 'kill', 'user', user, '--reason', 'loops');
  await eventually(async () => (await outcome()).startsWith('403'), WITHIN_MS, 'the kill');
  t.equal((await fetch(`${setup.ready.url}/console/`)).status, 200, 'the console is served');
  await setup.stop();
}

async function reachesClouds(t: Test, setup: NewSetup): Promise<void> {
  const cloud = await MockCloud.start();
  t.teardown(() => cloud.close());
  const url = `${cloud.url}/anthropic`;
  const providers = [
    { url, cloud: { type: 'bedrock', region: 'us-east-1' } },
    { url: `${cloud.url}/v1`, cloud: { type: 'vertex', project: 'acme', region: 'global' } },
    { url, cloud: { type: 'azure', resource: 'acme' } },
  ].map((one) => ({ name: one.cloud.type, dialect: 'anthropic', ...one }));
  const models = [{ ...MODELS[1], provider: 'bedrock' }];
  const file = join(writeGatewayFiles(setup.home, url, { providers, models }), 'gateway.yaml');
  const args = [setup.pathOf('halo-gateway'), 'check', '--connect', '--config-file', file];
  const environment = cloud.environment(mkdtempSync(join(setup.home, 'cloud-')));
  matches(t, await setup.spawn(process.execPath, args, environment), {
    code: 0,
    out: /ok +bedrock: .*\nok +vertex: .*\nok +azure: /,
  });
}

/** The second source is the last commit, which npm builds in a clone of its own. */
const SOURCES = { 'its file': join(folder, filename), 'a git URL': `git+${pathToFileURL('.')}` };

for (const [name, source] of Object.entries(SOURCES)) {
  t.test(`installed from ${name}, the package is small, and governs calls`, async (t) => {
    const setup = await NewSetup.open(t);
    setup.pathOf = install(t, source);
    await setup.init(['anthropic']);
    await governsCallAndKill(t, setup, 'on-files');
    const { url, ownerUrl } = await databases.emptyDatabase();
    writeFileSync(join(setup.home, 'halos/secrets/database-url'), url);
    writeFileSync(join(setup.home, 'halos/secrets/owner-url'), ownerUrl);
    await setup.must('halo', 'move-to-postgres');
    await governsCallAndKill(t, setup, 'on-postgres');
    await reachesClouds(t, setup);
  });
}
