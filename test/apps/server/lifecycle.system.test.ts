import {
  chownSync,
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import t from 'tap';
import { claimPort } from '#runtime/threads/exclusive-port.js';
import { containing, matches } from '../../fixtures/match.js';
import { runSync, start } from '../../fixtures/programs/child.js';
import { startHaloCluster } from '../../fixtures/programs/halo-cluster.js';
import {
  ADMIN_TOKEN,
  eventually,
  HaloServer,
  newInstallation,
  READY_WITHIN_MS,
} from '../../fixtures/programs/halo-server.js';
import { appliesHere } from '../../fixtures/restricted.js';

const PROGRAM = fileURLToPath(new URL('../../../src/cli/halo-server.js', import.meta.url));
const fileBackend = (): string[] => ['--data-dir', mkdtempSync(join(tmpdir(), 'halo-data-'))];

t.test('with the file backend, acknowledged writes survive kill -9', async (t) => {
  const installation = newInstallation();
  const storage = fileBackend();
  const first = await HaloServer.start(installation, storage);
  const device = await first.enroll('Ann');
  const other = await first.enroll();
  await first.admin('POST', `/api/v1/devices/${other.id}/revoke`, { reason: 'lost' });
  t.equal(await first.stop('SIGKILL'), 'SIGKILL');
  const second = await HaloServer.start(installation, storage);
  t.teardown(() => second.stop());
  t.equal(await second.authenticate(device.credential), 'in');
  t.equal(await second.authenticate(other.credential), 'device_revoked');
});

t.test('a second server on the same data directory exits with code 3', async (t) => {
  const installation = newInstallation();
  const storage = fileBackend();
  const first = await HaloServer.start(installation, storage);
  const second = HaloServer.spawn(installation, storage);
  t.equal(await second.ended(), 3);
  t.match(second.output, /Another process .* Stop it first.*--data-dir/);
  t.equal(await first.stop(), 0);
});

t.test('an unusable data directory is reported without a stack trace', async (t) => {
  const folder = t.testdir({
    file: '',
    link: t.fixture('symlink', 'nothing'),
  });
  const wrong: ReadonlyArray<readonly [path: string, exitCode: number, reason: string]> = [
    [join(folder, 'file'), 1, ': the path is a file (EEXIST).'],
    [join(folder, 'link'), 1, ': the path has a broken symbolic link (ENOENT).'],
    [join(folder, 'file', 'below'), 1, ': a parent of the path is a file (ENOTDIR).'],
  ];
  for (const [path, exitCode, reason] of wrong) {
    const server = HaloServer.spawn(newInstallation(), ['--data-dir', path]);
    t.equal(await server.ended(), exitCode, path);
    t.ok(server.output.includes(`${path}${reason}`), server.output);
    t.notMatch(server.output, /Stopped|\\n +at /);
  }
});

t.test('files that root creates in another user’s directory belong to that user', async (t) => {
  if (process.getuid?.() !== 0) return t.end();
  const owner = 65_534;
  const home = join(t.testdir(), 'home');
  mkdirSync(home);
  chownSync(home, owner, owner);
  const dataDir = join(home, 'halos', 'data');
  const server = HaloServer.spawn(newInstallation(), ['--data-dir', dataDir]);
  t.teardown(() => server.stop());
  await server.ready();
  const files = readdirSync(home, { recursive: true, encoding: 'utf8' });
  t.ok(files.some((name) => name.endsWith('.sock')) && files.some((name) => name.includes('/')));
  for (const name of files) t.equal(lstatSync(join(home, name)).uid, owner, name);
});

t.test('stray files do not prevent startup, and only unrelated ones cause a warning', async (t) => {
  const names = { 'admin-token': `${ADMIN_TOKEN}\n`, '..data': {}, 'lost+found': {}, policy: {} };
  // The warning names the first unrelated file, and this one is listed last.
  const dataDir = t.testdir({ ...names, 'z.md': '' });
  const policy = ['--policy-dir', join(dataDir, 'policy')];
  const server = HaloServer.spawn(newInstallation(), ['--data-dir', dataDir], policy);
  t.teardown(() => server.stop('SIGKILL'));
  await eventually(() => existsSync(join(dataDir, 'chain')), READY_WITHIN_MS, 'storage setup');
  await server.stop();
  t.match(
    server.output,
    /"such":"z\.md","msg":"The new data directory contains unrelated files\."/,
  );
});

t.test('an unreadable file is reported with the reason, without a stack trace', async (t) => {
  const key = join(t.testdir({ file: '' }), 'file', 'key.pem');
  const server = HaloServer.spawn(newInstallation(), fileBackend(), ['--signing-key-file', key]);
  t.equal(await server.ended(), 1);
  matches(t, server.output, containing(`The server cannot start: ${key}: ENOTDIR.\n`));
  t.notMatch(server.output, /\\n +at /);
});

t.test('a lost signing key is not replaced, and the original works again', async (t) => {
  const installation = newInstallation();
  const { keyFile } = installation;
  const storage = fileBackend();
  rmSync(keyFile);
  await (await HaloServer.start(installation, storage)).stop('SIGKILL');
  const original = readFileSync(keyFile);
  rmSync(keyFile);
  const server = HaloServer.spawn(installation, storage);
  t.teardown(() => server.stop('SIGKILL'));
  await eventually(() => server.output.includes('Restore'), READY_WITHIN_MS);
  if (!t.notOk(existsSync(keyFile), 'no other key takes its place')) return;
  t.equal(await server.ended(), 1);
  matches(t, server.output, containing(`${keyFile}: the audit log in ${storage[1]} needs`));
  t.notMatch(server.output, /\\n +at /);

  writeFileSync(keyFile, original);
  const restored = await HaloServer.start(installation, storage);
  t.teardown(() => restored.stop());
  t.equal((await restored.admin('POST', '/api/v1/gateways', { name: 'edge' })).status, 201);
});

t.test('a wrong signing key is reported with its file and the remedy', async (t) => {
  const installation = newInstallation();
  const storage = fileBackend();
  await (await HaloServer.start(installation, storage)).stop();
  writeFileSync(installation.keyFile, readFileSync(newInstallation().keyFile));
  const server = HaloServer.spawn(installation, storage);
  t.teardown(() => server.stop('SIGKILL'));
  await eventually(() => server.output.includes('"level":"error"'), READY_WITHIN_MS);
  const message = `${installation.keyFile} lacks the key that signs this audit log. Restore`;
  matches(t, server.output, containing(message));
});

t.test('of two servers that start together, only one gets the port', async (t) => {
  if (!appliesHere(t, 'a claimed port')) return;
  const { port, release } = await claimPort('127.0.0.1', 0);
  t.teardown(release);
  const options = ['--listen', `127.0.0.1:${port}`];
  const server = HaloServer.spawn(newInstallation(), fileBackend(), options);
  t.teardown(() => server.stop('SIGKILL'));
  await eventually(() => /"code":"port_taken"|"Ready\."/.test(server.output), READY_WITHIN_MS);
  matches(t, server.output, containing('"code":"port_taken"'));
});

t.test('a port that is in use is reported, with exit code 1', async (t) => {
  const taken = createServer().listen(0, '127.0.0.1');
  await new Promise((resolve) => taken.once('listening', resolve));
  t.teardown(() => taken.close());
  const { port } = taken.address() as { port: number };
  for (const option of ['--listen', '--metrics-listen']) {
    const address = `127.0.0.1:${port}`;
    const server = HaloServer.spawn(newInstallation(), fileBackend(), [option, address]);
    t.equal(await server.ended(), 1, option);
    t.match(
      server.output,
      new RegExp(` on ${address}\\. Is another .*${option}`),
      'suggests a fix',
    );
    matches(t, server.output, containing('"code":"port_taken"'));
  }
  const other = createServer().listen(0, '127.0.0.1');
  await new Promise((resolve) => other.once('listening', resolve));
  t.teardown(() => other.close());
  const both = [port, (other.address() as { port: number }).port];
  const [listen, metrics] = both.map((taken) => `127.0.0.1:${taken}`) as [string, string];
  const options = ['--listen', listen, '--metrics-listen', metrics];
  const server = HaloServer.spawn(newInstallation(), fileBackend(), options);
  await server.ended();
  matches(
    t,
    server.output,
    containing(`Cannot listen on ${listen}. Cannot serve metrics on ${metrics}. Is`),
  );
});

t.test('an outdated schema is rejected with instructions, or migrated on request', async (t) => {
  const halo = await startHaloCluster(0);
  t.teardown(() => halo.stop());
  const empty = await halo.cluster.emptyDatabase();
  const behind = HaloServer.spawn(halo.installation, halo.storage(empty.url));
  t.equal(await behind.ended(), 3);
  t.match(behind.output, /halo-server migrate/);
  const both = await Promise.all(
    [1, 2].map(() =>
      HaloServer.start(halo.installation, halo.storage(empty.ownerUrl), ['--auto-migrate']),
    ),
  );
  t.teardown(() => Promise.all(both.map((server) => server.stop('SIGKILL'))));
  const device = await both[0]!.enroll();
  t.equal(await both[1]!.authenticate(device.credential), 'in');
});

t.test('SIGTERM lets requests finish, removes the ready file and exits with code 0', async (t) => {
  const installation = newInstallation();
  const server = await HaloServer.start(installation, fileBackend());
  const { credential } = await server.enroll();
  const readyFiles = (): string[] =>
    readdirSync(installation.directory).filter((name) => name.startsWith('ready-'));
  t.equal(readyFiles().length, 1);
  const answers: Promise<string>[] = [];
  let isRunning = true;
  const client = (async () => {
    while (isRunning) {
      const answer = server.authenticate(credential);
      answers.push(answer);
      await answer.catch(() => undefined);
    }
  })();
  // The last request is not counted, because it has no response yet.
  await eventually(() => answers.length - 1 > 20, 20_000);
  const code = await server.stop();
  isRunning = false;
  await client;
  const results = await Promise.allSettled(answers);
  const firstFailed = results.findIndex((result) => result.status === 'rejected');
  const answered = firstFailed < 0 ? results : results.slice(0, firstFailed);
  t.equal(code, 0);
  t.ok(answered.length > 20);
  t.ok(answered.every((result) => result.status === 'fulfilled' && result.value === 'in'));
  const after = firstFailed < 0 ? [] : results.slice(firstFailed);
  t.ok(
    after.every((result) => result.status === 'rejected'),
    'the port stays closed',
  );
  t.strictSame(readyFiles(), [], 'the ready file is gone');
});

t.test('closing the terminal stops the server like SIGTERM', async (t) => {
  const { directory } = newInstallation();
  const readyFile = join(directory, 'ready');
  const data = join(directory, 'data');
  const address = '--listen 127.0.0.1:0 --metrics-listen 127.0.0.1:0';
  const command = `exec '${process.execPath}' '${PROGRAM}' serve --data-dir '${data}' ${address}`;
  const words = ['-qec', `${command} --ready-file '${readyFile}'`, '/dev/null'];
  const terminal = start(t, 'script', words, { stdio: ['ignore', 'pipe', 'inherit'] });
  await eventually(() => existsSync(readyFile), READY_WITHIN_MS);
  const { pid } = JSON.parse(readFileSync(readyFile, 'utf8')) as { pid: number };
  process.kill(pid, 'SIGHUP');
  t.equal((await terminal.ended()).code, 0);
  t.notOk(existsSync(readyFile), 'the ready file is gone');
});

t.test('without a terminal, as behind nohup, SIGHUP changes nothing', async (t) => {
  const server = await HaloServer.start(newInstallation(), fileBackend());
  const { credential } = await server.enroll();
  process.kill(server.pid, 'SIGHUP');
  await eventually(() => server.output.includes('"signal":"SIGHUP"'), 30_000);
  t.notMatch(server.output, 'Shutting down.');
  t.equal(await server.authenticate(credential), 'in');
  t.equal(await server.stop('SIGTERM'), 0);
});

t.test('secret files are owner-only, and secrets are never logged', async (t) => {
  const installation = newInstallation();
  const directory = mkdtempSync(join(tmpdir(), 'halo-data-'));
  const server = await HaloServer.start(
    installation,
    ['--data-dir', directory],
    ['--log-level', 'trace'],
  );
  const device = await server.enroll();
  const minted = await server.admin('POST', '/api/v1/enrollment-tokens', { user: 'bob' });
  await server.authenticate(device.credential);
  await server.call('GET', `/api/v1/devices?cursor=${device.credential}`, { token: ADMIN_TOKEN });
  await server.call('POST', '/api/v1/enroll', { body: { token: minted.json.token, name: 1 } });
  await server.call('GET', '/api/v1/devices', { token: minted.json.token });
  t.equal(await server.stop(), 0);
  for (const secret of [ADMIN_TOKEN, device.credential, minted.json.token]) {
    t.notOk(server.output.includes(secret), 'not in the log');
  }
  const { readFileSync } = await import('node:fs');
  for (const name of readdirSync(directory)) {
    const path = join(directory, name);
    const stat = statSync(path);
    t.equal(stat.mode & 0o077, 0, `${name} is owner-only`);
    if (!stat.isFile()) continue;
    const text = readFileSync(path, 'utf8');
    for (const secret of [device.credential, minted.json.token]) {
      t.notOk(text.includes(secret), `not in ${name}`);
    }
  }
});

t.test('PostgreSQL without a signing key file is a usage error', async (t) => {
  const program = new URL('../../../src/cli/halo-server.js', import.meta.url).pathname;
  const file = join(mkdtempSync(join(tmpdir(), 'halo-url-')), 'url');
  writeFileSync(file, 'postgres://127.0.0.1/x');
  const run = runSync(process.execPath, [program, 'serve', '--database-url-file', file]);
  t.equal(run.code, 2);
  t.match(run.err, /signing-key-file/);
});
