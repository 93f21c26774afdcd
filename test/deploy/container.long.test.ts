/** The container image, as far as it can be tested without a container engine. */
import { generateKeyPairSync, sign } from 'node:crypto';
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import t, { type Test } from 'tap';
import { call } from '../fixtures/http/http-client.js';
import { containing, matches } from '../fixtures/match.js';
import { freePort } from '../fixtures/postgres/server.js';
import { type Child, runSync, start, succeeds } from '../fixtures/programs/child.js';
import { eventually } from '../fixtures/programs/halo-server.js';
import {
  buildFirstStage,
  copied,
  copyable,
  dockerfileStages,
  INSTALLED,
} from './fixtures/deploy-image.js';

/** A larger installation would contain files that no program needs. */
const FOLDER_BYTES_MAX = 48e6;
const { platform, arch, version, versions } = process;
/** The native library for this Node version and platform. */
const NATIVE_FILE = `dist/src/native/uws_${platform}_${arch}_${versions.modules}.node`;
const isRoot = process.getuid?.() === 0;
const nobody = isRoot ? { uid: 65_534, gid: 65_534 } : {};

const installed = buildFirstStage();
t.teardown(() => rmSync(dirname(installed), { recursive: true, force: true }));
chmodSync(dirname(installed), 0o755);

function listFiles(folder: string): string[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .sort();
}

t.test('any user can read the installation', async (t) => {
  const closed = listFiles(installed)
    .flatMap((file) => [file, dirname(file)])
    .filter((path) => (statSync(path).mode & 0o004) === 0);
  t.strictSame(closed, []);
});

function instructions(name: string): string[] {
  return (dockerfileStages().at(-1) ?? [])
    .filter((instruction) => instruction.name === name)
    .map(({ text }) => text);
}

/** The image's environment, without the test's own. */
function environment(port: number): Record<string, string> {
  return { PATH: process.env.PATH ?? '', NODE_ENV: 'production', HALO_LISTEN: `127.0.0.1:${port}` };
}

function newDataFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'halo-data-'));
  t.teardown(() => rmSync(folder, { recursive: true, force: true }));
  if (isRoot) chownSync(folder, 65_534, 65_534);
  return folder;
}

/**
 * Node without the test runner's NODE_OPTIONS. They preload a module from this checkout, which the
 * user `nobody` cannot read if the checkout is in a private directory.
 */
const PLAIN_NODE = ['-u', 'NODE_OPTIONS', process.execPath];

function isHealthy(port: number): boolean {
  const script = join(installed, 'is-healthy.mjs');
  return succeeds('env', [...PLAIN_NODE, script], { ...nobody, env: environment(port) });
}

const served = (data: string): string[] => [
  join(installed, 'dist/src/cli/halo-server.js'),
  'serve',
  '--data-dir',
  data,
  '--metrics-listen',
  '127.0.0.1:0',
];

t.test('the image is based on a Node 26 tag and runs as an unprivileged user', async (t) => {
  const [build = [], final = []] = dockerfileStages();
  t.equal(dockerfileStages().length, 2);
  matches(t, build[0], { name: 'FROM', text: 'node:26-trixie-slim AS build' });
  matches(t, final[0], { name: 'FROM', text: 'node:26-trixie-slim' });
  matches(t, instructions('USER'), [/^[1-9]\d*:[1-9]\d*$/], 'a numeric non-root user');
  t.strictSame(instructions('STOPSIGNAL'), ['SIGTERM']);
  t.strictSame(instructions('COPY'), [`--from=build ${INSTALLED} ${INSTALLED}`]);
  t.equal(instructions('RUN').length, 1, 'no extra install step');
  const health = /^(?:--\S+ )*CMD (\[.*\])$/.exec(instructions('HEALTHCHECK')[0] ?? '')?.[1];
  const forms = [health, ...instructions('ENTRYPOINT'), ...instructions('CMD')];
  for (const form of forms) {
    const words: string[] = JSON.parse(form ?? '');
    const files = words.filter((word) => word.startsWith(INSTALLED));
    for (const file of files) t.ok(existsSync(file.replace(INSTALLED, installed)), file);
  }
  t.equal(forms.length, 3);
});

t.test('the ignore file allows exactly what the Dockerfile copies', async (t) => {
  const copies = dockerfileStages()[0]?.filter(({ name }) => name === 'COPY') ?? [];
  const sources = copies.flatMap(({ text }) => copied(text).sources);
  t.strictSame(sources.map((source) => source.replace(/^\.\//, '')).sort(), copyable().sort());
});

t.test('the folder has what a server needs, one native HTTP file, and no tools', async (t) => {
  const files = listFiles(installed).map((file) => file.slice(installed.length + 1));
  t.strictSame(
    files.filter((file) => /\buws_.*\.node$/.test(file)),
    [NATIVE_FILE],
  );
  const bytes = files.reduce((sum, file) => sum + statSync(join(installed, file)).size, 0);
  t.ok(bytes < FOLDER_BYTES_MAX, `${Math.round(bytes / 1e6)} MB`);
  t.comment(`${Math.round(bytes / 1e6)} MB in ${files.length} files`);
  const own = JSON.parse(readFileSync(join(installed, 'package.json'), 'utf8'));
  for (const name of Object.keys(own.dependencies)) {
    t.ok(existsSync(join(installed, 'node_modules', name)), name);
  }
  for (const name of Object.keys(own.devDependencies)) {
    t.notOk(existsSync(join(installed, 'node_modules', name)), `without ${name}`);
  }
  for (const name of ['LICENSE', 'docs/reference/errors.md', 'migrations/0001_init.sql']) {
    t.ok(files.includes(name), name);
  }
  t.ok(files.includes('dist/src/native/LICENSE'), 'licenses ship with the code');
  t.ok(files.includes('dist/src/THIRD-PARTY-LICENSES.txt'));
  t.ok(files.includes('dist/src/sbom.cdx.json'), 'so does the bill of materials');
  t.strictSame(
    files.filter((file) => /^dist\/(?!src\/)|^(src|test|load)\//.test(file)),
    [],
  );
});

t.test('the cloud libraries load without their packages', async (t) => {
  const names = ['aws', 'azure', 'google'];
  const script = names
    .map((name) => `await import('./dist/src/chunks/cloud-${name}.js');`)
    .join('');
  const options = { cwd: installed, env: {} };
  t.equal(runSync(process.execPath, ['--input-type=module', '-e', script], options).code, 0);
});

t.test('the commands run by name, even after the folder is moved', (t) => {
  const { bin, version } = JSON.parse(readFileSync(join(installed, 'package.json'), 'utf8'));
  t.strictSame(readdirSync(join(installed, 'bin')).sort(), Object.keys(bin).sort());
  const moved = `${installed}-moved`;
  renameSync(installed, moved);
  try {
    const PATH = `${moved}/bin:${process.env.PATH}`;
    for (const name of Object.keys(bin)) {
      const { out } = runSync(name, ['--version'], { cwd: '/', env: { PATH } });
      matches(t, out, containing(version), name);
    }
  } finally {
    renameSync(moved, installed);
  }
  t.end();
});

/** Starts the installed server without a home or temporary directory, and waits until ready. */
async function startInstalled(t: Test, port: number, data: string) {
  const child = start(t, 'env', [...PLAIN_NODE, ...served(data)], {
    ...nobody,
    cwd: '/',
    env: { ...environment(port), HOME: '/nonexistent', TMPDIR: '/nonexistent' },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const url = `http://127.0.0.1:${port}`;
  const isReady = async (): Promise<boolean> => {
    if (child.exited) throw new Error(`The server ended: ${child.output}`);
    return (await call(url, 'GET', '/readyz').catch(() => ({ status: 0 }))).status === 200;
  };
  await eventually(isReady, 30_000, 'readiness');
  await eventually(() => child.output.includes('"Ready."'), 30_000, 'the log line');
  return { child, url };
}

t.test('the installed server writes only to its data directory', async (t) => {
  const port = await freePort();
  const data = newDataFolder();
  const before = listFiles(installed).map((file) => [file, statSync(file).mtimeMs]);
  t.notOk(isHealthy(port), 'not listening yet');
  const { child, url } = await startInstalled(t, port, data);
  t.ok(isHealthy(port));
  const enrolled = await enrollWithProof(url, readFileSync(join(data, 'admin-token'), 'utf8'));
  t.equal(enrolled.status, 201, 'a pool thread verifies the proof');
  const bearer: string = enrolled.json.credential;
  t.equal((await call(url, 'GET', '/api/v1/auth/device', { bearer })).status, 200);
  t.equal(await child.stop(), 0);
  t.notOk(isHealthy(port));
  t.strictSame(
    listFiles(installed).map((file) => [file, statSync(file).mtimeMs]),
    before,
    'the install directory is unchanged',
  );
});

const WITHOUT_NATIVE = `no native library exists for Node ${version} on ${platform} (${arch})`;

/** Hides the native library until the test ends. */
function withoutNativeFile(t: Test): void {
  const file = join(installed, NATIVE_FILE);
  renameSync(file, `${file}.away`);
  t.teardown(() => renameSync(`${file}.away`, file));
}

t.test('without the native HTTP library, a server logs that and still serves', async (t) => {
  withoutNativeFile(t);
  const data = newDataFolder();
  const { child, url } = await startInstalled(t, await freePort(), data);
  const lines = child.output.split('\n').filter((line) => line.includes('"front":'));
  t.equal(lines.length, 1);
  const expected = { level: 'info', front: 'portable', why: WITHOUT_NATIVE };
  matches(t, JSON.parse(lines[0] ?? ''), expected);
  const admin = readFileSync(join(data, 'admin-token'), 'utf8').trim();
  const status = await call(url, 'GET', '/v1/status', { bearer: admin });
  matches(t, status, { json: { front: 'portable' } });
  const metricsUrl = /"metricsUrl":"([^"]+)"/.exec(child.output)?.[1] ?? '';
  const metrics = await call(metricsUrl, 'GET', '/metrics');
  matches(t, metrics.text, containing('halo_http_threads{front="portable"} 1'));
  const enrolled = await enrollWithProof(url, admin);
  const bearer: string = enrolled.json.credential;
  t.equal((await call(url, 'GET', '/api/v1/auth/device', { bearer })).status, 200);
  t.equal(await child.stop(), 0);
});

t.test('--front native without that library is a one-sentence usage error', async (t) => {
  withoutNativeFile(t);
  const data = newDataFolder();
  const { code, err } = runSync('env', [...PLAIN_NODE, ...served(data), '--front', 'native'], {
    ...nobody,
    cwd: '/',
    env: environment(0),
  });
  t.equal(code, 2);
  t.equal(err, `--front native is unavailable: ${WITHOUT_NATIVE}.\n`);
  t.strictSame(readdirSync(data), [], 'no data was written');
});

/** Starts the image's process 1 in a PID namespace of its own, with the server as its child. */
async function startContained(t: Test): Promise<{ child: Child; init: number; pid: number }> {
  const data = join(newDataFolder(), 'store');
  mkdirSync(data, { mode: 0o700 });
  const entry: string[] = JSON.parse(instructions('ENTRYPOINT')[0] ?? '');
  const command = entry.map((word) => word.replace(INSTALLED, installed));
  const options = ['serve', '--data-dir', data, '--metrics-listen', '127.0.0.1:0'];
  const child = start(
    t,
    'unshare',
    ['--pid', '--fork', 'env', '-u', 'NODE_OPTIONS', ...command, ...options],
    { cwd: '/', env: environment(0), stdio: ['ignore', 'pipe', 'pipe'] },
  );
  const isReady = (): boolean => {
    if (child.exited) throw new Error(`It ended: ${child.output}`);
    return child.output.includes('"Ready."');
  };
  await eventually(isReady, 30_000, 'readiness');
  const init = childOf(child.pid);
  return { child, init, pid: childOf(init) };
}

function childOf(pid: number): number {
  return Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8'), 10);
}

for (const { what, signal, to, code } of [
  { what: 'when it is told to', signal: 'SIGTERM', to: 'init', code: 0 },
  { what: 'when its server is killed', signal: 'SIGKILL', to: 'pid', code: 137 },
] as const) {
  t.test(
    `a container exits with ${code} ${what}`,
    { skip: isRoot ? false : 'needs root' },
    async (t) => {
      const started = await startContained(t);
      const { child, init, pid } = started;
      t.match(readFileSync(`/proc/${init}/status`, 'utf8'), /^NSpid:\s+\d+\s+1$/m);
      t.match(readFileSync(`/proc/${pid}/status`, 'utf8'), /^NSpid:\s+\d+\s+(?!1$)\d+$/m);
      process.kill(started[to], signal);
      t.equal((await child.ended()).code, code);
    },
  );
}

t.test('the same image runs halo-gateway and halo-shadow', async (t) => {
  const run = (...words: string[]): string => {
    const args = ['-u', 'NODE_OPTIONS', join(installed, 'init'), ...words];
    return runSync('env', args, { env: environment(0) }).out;
  };
  t.match(run('halo-shadow', 'serve', '--help'), /^Usage: halo-shadow serve /);
  t.match(run('halo-gateway', 'demo'), /200 This reply/);
});

async function enrollWithProof(url: string, adminToken: string): ReturnType<typeof call> {
  const minted = await call(url, 'POST', '/api/v1/enrollment-tokens', {
    bearer: adminToken.trim(),
    body: { user: 'ann' },
  });
  const { publicKey, privateKey } = generateKeyPairSync('ed25519');
  const deviceKey = publicKey.export({ format: 'jwk' }).x;
  const { token } = minted.json;
  const proof = sign(null, Buffer.from(`halo-enroll-v1\n${token}`), privateKey).toString(
    'base64url',
  );
  return call(url, 'POST', '/api/v1/enroll', {
    body: { token, name: 'laptop', platform: 'linux', deviceKey, proof },
  });
}
