/** The downloaded `halod` file as a process of its own. */
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { request } from 'node:https';
import { type AddressInfo, connect } from 'node:net';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { HOST, hasNginx, startNginx } from '../../fixtures/http/nginx.js';
import { matches } from '../../fixtures/match.js';
import { Child, gone } from '../../fixtures/programs/child.js';
import { eventually, HaloServer, newInstallation } from '../../fixtures/programs/halo-server.js';
import { enrollmentToken, Machine, Network, POSTURE_YAML } from './fixtures/machine.js';

const installation = newInstallation();
const { directory } = installation;
mkdirSync(join(directory, 'policy'));
writeFileSync(join(directory, 'policy/posture.yaml'), POSTURE_YAML);
const server = await HaloServer.start(
  installation,
  ['--data-dir', join(directory, 'data')],
  ['--policy-dir', join(directory, 'policy')],
);
t.teardown(() => server.stop('SIGKILL'));
const bundle = (await server.call('GET', '/api/v1/halod')).text;
const PROGRAM = join(directory, 'halod');
writeFileSync(PROGRAM, bundle);

function start({ path }: Machine, args: string[], input = '', env = {}): Child {
  return new Child(process.execPath, [PROGRAM, ...args], {
    env: { HOME: join(path, '..'), ...env },
    input,
  });
}

async function ended(child: Child): Promise<{ code: unknown; out: string; err: string }> {
  return { ...(await child.ended()), code: child.status };
}

t.test('the file runs alone, as CommonJS and as an ES module', async (t) => {
  const manifest = new URL('../../../../package.json', import.meta.url);
  const { version } = JSON.parse(readFileSync(manifest, 'utf8'));
  for (const name of ['halod.cjs', 'halod.mjs']) {
    const file = join(mkdtempSync(join(directory, 'alone-')), name);
    writeFileSync(file, bundle);
    const ran = await ended(new Child(process.execPath, [file, '--version'], { env: {} }));
    t.strictSame(ran, { code: 0, out: `${version}\n`, err: '' });
  }
});

t.test('kill -9 in enrollment or rotation leaves no lock and a working credential', async (t) => {
  const network = await Network.start(t, server.url);
  network.skipsOverlap = true;
  const machine = new Machine(directory, network.url);
  const killedAt = async (fatal: string, child: Child): Promise<void> => {
    network.fails = (step) => {
      if (step === fatal) child.signal('SIGKILL');
      return step === fatal;
    };
    matches(t, await ended(child), { code: 'SIGKILL' }, fatal);
    network.fails = () => false;
  };
  const token = await enrollmentToken(server, 'ann');
  const enroll = () => start(machine, ['enroll', '--url', network.url], token);
  for (const step of ['response /enroll', 'response /device']) await killedAt(step, enroll());
  matches(t, await ended(enroll()), { code: 0 });
  const before = { ...machine.identity, rotatedAtMs: 0 };
  writeFileSync(join(machine.path, 'device.json'), JSON.stringify(before));
  for (const step of ['request /rotate', 'response /rotate', 'response /device']) {
    await killedAt(step, start(machine, ['run']));
    t.equal(await server.authenticate(await machine.token()), 'in');
  }
  const daemon = start(machine, ['run']);
  t.teardown(() => daemon.stop('SIGKILL'));
  const ending = ended(daemon);
  await eventually(() => machine.identity.credential !== before.credential, 60_000, 'rotation');
  matches(t, await ended(start(machine, ['run'])), { code: 1, err: /already running/ });
  t.equal(await server.authenticate((await ended(start(machine, ['token']))).out.trim()), 'in');
  daemon.signal('SIGTERM');
  matches(t, await ending, { code: 0 });
});

t.test('50 parallel hooks rotate once, without waiting, and despite kill -9', async (t) => {
  const network = await Network.start(t, server.url);
  const machine = new Machine(directory, network.url);
  await machine.enroll(await enrollmentToken(server, 'ann'));
  const before = { ...machine.identity, rotatedAtMs: 0 };
  writeFileSync(join(machine.path, 'device.json'), JSON.stringify(before));
  // A slow response makes `halod` send further attempts, which share the key of their rotation.
  const rotations = new Set<unknown>();
  let release = (_isDropped: boolean): void => undefined;
  const held = new Promise<boolean>((resolve) => {
    release = resolve;
  });
  t.teardown(() => release(true));
  network.fails = (step, { headers: { 'idempotency-key': key } }) => {
    if (step !== 'response /rotate') return false;
    const [first] = rotations.add(key);
    return key === first && held;
  };
  const event = { session_id: 's', cwd: '/', tool_name: 'Bash', tool_input: { command: 'ls' } };
  const hook = () => start(machine, ['hook', 'claude-code'], JSON.stringify(event));
  const hooks = Array.from({ length: 50 }, hook);
  const endings = Promise.all(hooks.map(ended));
  await eventually(() => rotations.size > 0, 60_000, 'the rotation');
  const workers = backgroundProcesses(machine);
  t.ok(workers.length > 0, 'the rotation runs in a process of its own');
  for (const child of hooks.slice(0, 25)) child.signal('SIGKILL');
  await Promise.all(workers.map((pid) => gone(pid, 'SIGKILL')));
  const codes = (await endings).slice(25).map(({ code }) => code);
  t.strictSame(
    [...new Set(codes)],
    [0],
    'the others end while the rotation’s response is held back',
  );
  release(true);

  const isRotated = async (): Promise<boolean> => {
    await ended(hook());
    return machine.identity.credential !== before.credential;
  };
  await eventually(isRotated, 60_000, 'the resumed rotation');
  await eventually(() => backgroundProcesses(machine).length === 0, 60_000, 'the last process');
  t.equal(await server.authenticate(await machine.token()), 'in');
  t.equal(rotations.size, 2, 'one process was killed, and one finished the rotation');
});

/** The detached processes that this machine's hooks started. */
function backgroundProcesses({ path }: Machine): number[] {
  const isOwn = (pid: string): boolean => {
    try {
      return readFileSync(`/proc/${pid}/cmdline`, 'utf8').endsWith(
        `--if-due\0--state-dir\0${path}\0`,
      );
    } catch {
      return false;
    }
  };
  return readdirSync('/proc').filter(isOwn).map(Number);
}

async function listening(t: Test, listener: ReturnType<typeof createServer>): Promise<number> {
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => void listener.close());
  return (listener.address() as AddressInfo).port;
}

/** A CONNECT proxy that requires a password, and connects `*.example.com` to a loopback port. */
function tunnelTo(t: Test, port: number): Promise<number> {
  const login = `Basic ${Buffer.from('ann:p@ss').toString('base64')}`;
  const proxy = createServer().on('connect', ({ headers, url }, client) => {
    client.on('error', () => undefined);
    if (headers['proxy-authorization'] !== login || !url?.endsWith('.example.com:443')) {
      client.end('HTTP/1.1 407 Proxy Authentication Required\r\n\r\n');
      return;
    }
    client.write('HTTP/1.1 200 OK\r\n\r\n');
    const upstream = connect(port, '127.0.0.1').on('error', () => client.destroy());
    client.pipe(upstream).pipe(client);
  });
  return listening(t, proxy);
}

if (hasNginx()) {
  t.test('behind nginx, a private CA and a proxy, a device fixes its posture', async (t) => {
    const nginx = await startNginx({
      replicas: [Number(new URL(server.url).port)],
      application: await listening(
        t,
        createServer((_, response) => response.end()),
      ),
      editSite: (site) => site.replace('# set $halos_check', 'set $halos_check'),
    });
    t.teardown(() => nginx.stop());
    const proxy = `127.0.0.1:${await tunnelTo(t, nginx.port)}`;
    const machine = new Machine(directory, `https://${HOST}`);
    const token = await enrollmentToken(server, 'bob');
    const halod = (args: string[], login = 'ann:p%40ss@') =>
      ended(start(machine, args, token, { HTTPS_PROXY: `http://${login}${proxy}` }));
    const caFile = join(directory, 'ca.pem');
    writeFileSync(caFile, nginx.certificate.replaceAll('\n', '\r\n'));
    const enroll = ['enroll', '--url', machine.url, '--ca-file', caFile];
    matches(t, await halod(enroll.slice(0, 3)), { code: 1, err: /use --ca-file/ });
    const otherName = [...enroll, '--url', 'https://other.example.com'];
    matches(t, await halod(otherName), { code: 1, err: /does not match/ });
    machine.writeFacts('disk.json', '{"diskEncrypted": false}');
    matches(t, await halod(enroll), { code: 0 });
    matches(t, await halod(['run', '--once'], ''), { code: 1, err: /proxy returned 407/ });

    const get = async (path: string): Promise<number> => {
      const headers = { authorization: `Bearer ${await machine.token()}` };
      const tls = { servername: HOST, ca: nginx.certificate, agent: false };
      const sent = request({ host: '127.0.0.1', port: nginx.port, path, headers, ...tls }).end();
      const [response] = await once(sent, 'response');
      return response.resume().statusCode;
    };
    t.strictSame([await get('/'), await get('/api/v1/halod')], [403, 200]);
    t.match((await halod(['status'])).out, /state +active[^$]*hint +Turn on disk encryption/);
    machine.writeFacts('disk.json', '{"diskEncrypted": true}');
    const due = { ...machine.identity, rotatedAtMs: 0 };
    writeFileSync(join(machine.path, 'device.json'), JSON.stringify(due));
    matches(t, await halod(['run', '--once']), { code: 0, err: /posture compliant.*\n.*rotated/ });
    t.equal(await get('/'), 200);
  });
}
