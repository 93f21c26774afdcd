/**
 * The hook's contract, with and without a resident process, and that process's failures. The server
 * is scripted, and commands are never run.
 */
import {
  chmodSync,
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import t, { type Test } from 'tap';
import { attempt } from '#apps/halod/attempt.js';
import { systemHost } from '#apps/halod/host.js';
import { Resident } from '#apps/halod/resident/resident.js';
import { systemClock } from '#runtime/time/clock.js';
import { WITHIN_MS } from '../../fixtures/gateway/site.js';
import { writeFiles } from '../../fixtures/hooks/starter.js';
import { selfSigned } from '../../fixtures/http/certificate.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { containing, matches } from '../../fixtures/match.js';
import { Child, gone } from '../../fixtures/programs/child.js';
import { eventually, newInstallation } from '../../fixtures/programs/halo-server.js';
import { programPath } from '../../fixtures/programs/new-setup.js';
import { appliesHere } from '../../fixtures/restricted.js';
import { Residents } from './fixtures/residents.js';
import { enrolledAt, serve } from './fixtures/scripted-server.js';

keepAlive(t);

const TLS = selfSigned('127.0.0.1');
const ALLOW = { decision: 'allow', reasons: [], onOutage: 'allow' };
const DENY = { decision: 'deny', reasons: ['no'], message: 'Größe zählt.', onOutage: 'allow' };
const UNCHECKED = { code: 0, out: /^\{"systemMessage":"Halos is unavailable[^"]*"\}\n?$/, err: '' };
const PENDING = { decision: 'needs_approval', reasons: [], approval: 'ev_1', onOutage: 'allow' };
const SILENT = { code: 0, out: '', err: '' };

interface Run {
  readonly client?: string;
  readonly input?: string;
  readonly event?: object;
  readonly env?: object;
  /** Replaces the launcher. */
  readonly program?: readonly string[];
}

async function laptop(t: Test, prefix = 'home-') {
  const home = mkdtempSync(join(newInstallation().directory, prefix));
  const state = join(home, '.halod');
  const cwd = writeFiles(join(home, 'shop'), { notes: '' });
  const server = {
    /** Undefined cuts the connection. */
    decide: (): object | undefined => ALLOW,
    status: 'pending',
    failingCancels: 0,
    /** Those that have carried a call. That at `unready` leads to an unready replica. */
    connections: [] as object[],
    unready: -1,
    paths: [] as string[],
    calls: [] as any[],
  };
  const url = await serve(
    t,
    async (request, response) => {
      const body = await text(request);
      const path = request.url!.split('?')[0]!.split('/').at(-1)!;
      server.paths.push(path);
      if (path === 'calls') server.calls.push({ ...JSON.parse(body), ...request.headers });
      if (path === 'calls') server.connections.push(request.socket);
      if (request.socket === server.connections[server.unready]) {
        const problem = { code: 'store_unavailable', type: '/docs/errors#store_unavailable' };
        response.writeHead(503).end(JSON.stringify(problem));
        return;
      }
      if (path === 'cancel' && server.failingCancels > 0) {
        server.failingCancels -= 1;
        response.statusCode = 503;
      }
      const approval = { status: server.status };
      const others = { ev_1: { approval }, cancel: {}, hooks: { mode: 'enforce' } };
      const result = others[path as 'cancel'] ?? server.decide();
      if (result === undefined) response.destroy();
      else response.end(JSON.stringify(result));
    },
    TLS,
  );
  const halod = enrolledAt(home, url);
  const identify = (changes: object): void => {
    const file = join(state, 'device.json');
    writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), ...changes }));
  };
  identify({ ca: TLS.certificate });
  const installed = join(home, 'halod');
  copyFileSync(programPath('halod'), installed);
  const residents = await Residents.install(t, state, installed);
  residents.preventStarts('upkeep');
  const launcher = join(state, 'bin/halod');
  let count = 0;

  /** The result's `by` is the resident process that decided, or `itself`. */
  const start = (command: string, run: Run = {}) => {
    count += 1;
    const id = `call${count}`;
    const [file, ...args] = [...(run.program ?? [launcher]), 'hook', run.client ?? 'claude-code'];
    const env = { HOME: home, PATH: process.env['PATH'], ...run.env };
    const child = new Child(file!, args, { cwd, env });
    t.teardown(() => child.stop('SIGKILL'));
    const event = { session_id: 's', tool_use_id: id, cwd, tool_name: 'Bash' };
    const input = JSON.stringify({ ...event, tool_input: { command }, ...run.event });
    child.stdin.end(run.input ?? input);
    const result = child.ended().then(({ code, out, err }) => {
      const pid = deciderOf(residents.sockets.folder, id);
      return { code, out, err, by: pid === child.pid ? 'itself' : pid };
    });
    return { child, result };
  };
  const bash = (command: string, run?: Run) => start(command, run).result;
  const until = (path: string) => eventually(() => server.paths.includes(path), WITHIN_MS, path);
  return {
    state,
    cwd,
    installed,
    launcher,
    server,
    residents,
    halod,
    identify,
    bash,
    until,
    warm: () => residents.startBy(() => bash('ls')),
    async startWaiting() {
      Object.assign(server, { decide: () => PENDING, status: 'pending', paths: [] });
      const started = start('terraform apply');
      await until('calls');
      server.decide = () => ALLOW;
      return started;
    },
  };
}

/** From the file in which the hooks of one call share their decision. */
function deciderOf(folder: string, id: string): number | undefined {
  const name = readdirSync(folder).find((one) => one.startsWith(`call-${id}-`));
  if (name === undefined) return undefined;
  return JSON.parse(readFileSync(join(folder, name), 'utf8').trim().split('\n').at(-1)!).pid;
}

const untilEnded = (pid: number) => gone(pid, 0, WITHIN_MS);

for (const way of ['by itself', 'through a resident process']) {
  t.test(`a hook that decides ${way}`, async (t) => {
    // The path is too long for a socket's address.
    const machine = await laptop(t, `${'long-'.repeat(20)}`);
    const { cwd, server, residents, identify, startWaiting, until } = machine;
    const by = way === 'by itself' ? 'itself' : await machine.warm();
    const ready = async () => by === 'itself' || (await residents.untilIdle());
    const bash = async (command: string, run?: Run) => {
      await ready();
      return machine.bash(command, run);
    };

    await t.test('asks the server each time, and prints its result', async (t) => {
      server.calls = [];
      t.strictSame(await bash('ls'), { ...SILENT, by });
      server.decide = () => DENY;
      matches(t, await bash('ls'), { code: 0, out: /"deny".*Größe zählt/, by });
      matches(t, await bash('ls', { client: 'codex' }), { out: /"deny"/, by });
      t.equal(server.calls.length, 3);
      server.decide = () => ALLOW;
    });

    await t.test('sees the current environment, files, branch and credential', async (t) => {
      const sent = async (command: string, run?: Run) => {
        t.equal((await bash(command, run)).by, by);
        return JSON.stringify(server.calls.at(-1));
      };
      t.match(await sent('aws s3 ls', { env: { AWS_PROFILE: 'billing' } }), /billing/);
      t.notMatch(await sent('aws s3 ls'), /billing/);
      for (const name of ['first', 'second']) {
        writeFiles(join(cwd, '.git'), { HEAD: `ref: refs/heads/${name}-branch\n` });
        rmSync(join(cwd, 'notes'));
        symlinkSync(
          join(writeFiles(cwd, { [`${name}-file`]: '' }), `${name}-file`),
          `${cwd}/notes`,
        );
        identify({ credential: `${name}-secret` });
        const call = await sent('cat notes; git push');
        for (const part of ['branch', 'file', 'secret'])
          matches(t, call, containing(`${name}-${part}`));
      }
    });

    await t.test('reads a large event, and blocks a faulty one', async (t) => {
      const tool_input = { file_path: join(cwd, 'new'), content: 'é'.repeat(2_000_000) };
      t.strictSame(await bash('', { event: { tool_name: 'Write', tool_input } }), {
        ...SILENT,
        by,
      });
      matches(t, await bash('', { input: '{' }), { code: 2, err: /not a JSON object/ });
      matches(t, await bash('', { input: ' '.repeat(20e6) }), { code: 2, err: /16 MiB/ });
    });

    await t.test('waits for an approver without holding up another call', async (t) => {
      await ready();
      const { result } = await startWaiting();
      t.strictSame(await machine.bash('ls'), { ...SILENT, by: 'itself' });
      server.status = 'approved';
      t.strictSame(await result, { ...SILENT, by });
    });

    for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
      await t.test(`withdraws its request after ${signal}`, async (t) => {
        await ready();
        const { child, result } = await startWaiting();
        await until('ev_1');
        child.signal(signal);
        await until('cancel');
        matches(t, await result, { out: signal === 'SIGTERM' ? /"deny".*canceled/ : '', by });
      });
    }

    await t.test('repeats a withdrawal that has failed', async (t) => {
      await ready();
      server.failingCancels = 1;
      const { child, result } = await startWaiting();
      child.signal('SIGTERM');
      matches(t, await result, { out: /canceled/, by });
      const isRepeated = () => server.paths.filter((path) => path === 'cancel').length > 1;
      await eventually(isRepeated, WITHIN_MS, 'the second attempt');
    });

    await t.test('trusts only the current CA, and allows a call in an outage', async (t) => {
      identify({ ca: selfSigned('127.0.0.1').certificate });
      server.calls = [];
      matches(t, await bash('ls'), { ...UNCHECKED, by });
      t.strictSame(server.calls, []);
      if (by !== 'itself') await untilEnded(by);
    });
  });
}

t.test('a hook decides itself if the resident process is dead or stuck', async (t) => {
  const { bash, warm, server, residents } = await laptop(t);
  for (const signal of ['SIGKILL', 'SIGSTOP'] as const) {
    const pid = await warm();
    process.kill(pid, signal);
    if (signal === 'SIGKILL') await untilEnded(pid);
    server.calls = [];
    t.strictSame(await bash('ls'), { ...SILENT, by: 'itself' }, signal);
    t.strictSame(residents.idle, [], 'no other hook waits for it');
    if (signal === 'SIGSTOP') process.kill(pid, 'SIGKILL');
    t.equal(server.calls.length, 1);
  }
});

t.test('a hook takes over from a stuck process, but not after its own suspension', async (t) => {
  const other = await laptop(t);
  const healthy = await other.warm();
  const suspended = await other.startWaiting();
  await other.until('ev_1');
  for (const one of [healthy, suspended.child.pid]) process.kill(one, 'SIGSTOP');

  const { bash, warm, server } = await laptop(t);
  const pid = await warm();
  server.decide = () => {
    process.kill(pid, 'SIGSTOP');
    server.decide = () => DENY;
    return DENY;
  };
  matches(t, await bash('ls'), { out: /^[^\n]*"deny"[^\n]*\n?$/, by: 'itself' });
  await untilEnded(pid);

  other.server.status = 'approved';
  for (const one of [suspended.child.pid, healthy]) process.kill(one, 'SIGCONT');
  t.strictSame(await suspended.result, { ...SILENT, by: healthy });
});

t.test('a resident process retries on a new connection', async (t) => {
  const { bash, warm, server } = await laptop(t);
  server.decide = () => ({ ...ALLOW, onOutage: 'deny' });
  const pid = await warm();
  server.unready = server.connections.length;
  t.strictSame(await bash('ls'), { ...SILENT, by: pid });
  t.equal(new Set(server.connections).size, server.unready + 2);
});

t.test('a denial that is lost with its process does not become an allowed outage', async (t) => {
  const { bash, warm, server, residents } = await laptop(t);
  const pid = await warm();
  server.decide = () => {
    process.kill(pid, 'SIGKILL');
    server.decide = () => undefined;
    return DENY;
  };
  matches(t, await bash('ls'), { code: 2, err: containing('unavailable'), by: 'itself' });
  residents.allowStarts();
  matches(t, await bash('ls'), UNCHECKED, 'the outage allows other calls');
  t.strictSame(residents.slots, [], 'a hook without a network starts no process');
});

t.test('a resident process serves only hooks that are like its own', async (t) => {
  const { bash, warm, installed, launcher, residents } = await laptop(t);
  const pid = await warm();
  const source = readFileSync(installed, 'utf8');
  const [, digest] = /runResident\(\w+, "(\w{64})"/.exec(source)!;
  writeFileSync(residents.program, source.replaceAll(digest!, '0'.repeat(64)));
  const others: Record<string, Run> = {
    'a program outside the state directory': { program: [process.execPath, installed] },
    'another version': { program: [process.execPath, residents.program] },
    'other certificates': { env: { SSL_CERT_DIR: '/' } },
    ...(appliesHere(t, 'a hook in a container') && {
      'a container': { program: ['unshare', '--map-current-user', '--mount', launcher] },
    }),
  };
  for (const [name, run] of Object.entries(others)) {
    t.strictSame(await bash('ls', run), { ...SILENT, by: 'itself' }, name);
  }
  chmodSync(residents.sockets.folder, 0o777);
  t.equal((await bash('ls')).by, 'itself', 'a folder in which others could listen');
  chmodSync(residents.sockets.folder, 0o700);
  const unusual = { program: ['sh', '-c', 'exec "$@" --wait=1s', 'sh', launcher] };
  t.strictSame(await bash('ls', unusual), { ...SILENT, by: 'itself' }, 'an unusual command line');
  await residents.untilIdle();
  t.equal((await bash('ls')).by, pid);
});

t.test(
  'what cannot be read may be work, and a resident process hands that call back',
  async (t) => {
    if (!appliesHere(t, 'a resident process that cannot read a folder')) return;
    const { bash, cwd, launcher, residents, server } = await laptop(t);
    // Permissions do not bind root, unless it drops these capabilities.
    const drop = '--bounding-set=-dac_override,-dac_read_search';
    const bound = { program: [...(process.geteuid?.() === 0 ? ['setpriv', drop] : []), launcher] };
    const pid = await residents.startBy(() => bash('ls', bound));
    const folder = writeFiles(join(cwd, 'drafts'), { plan: 'Work' });
    chmodSync(folder, 0o300);
    t.teardown(() => chmodSync(folder, 0o700));
    const before = server.calls.length;
    t.strictSame(await bash(`rm -r ${folder}`, bound), { ...SILENT, by: 'itself' });
    t.equal(server.calls.length, before + 1, 'only the hook sent the call');
    t.ok(server.calls.at(-1).actions.some((one: any) => one.unrecoverable));
    await untilEnded(pid);
  },
);

t.test('a detached process keeps none of its hook’s descriptors', async (t) => {
  if (!appliesHere(t, 'a detached process’s descriptors')) return;
  const { bash, cwd, launcher, residents } = await laptop(t);
  const job = { program: ['bash', '-c', 'exec "$@" 63<notes 200>lock', 'bash', launcher] };
  const folder = `/proc/${await residents.startBy(() => bash('ls', job))}/fd`;
  const open = ['63', '200'].map((name) => attempt(() => readlinkSync(join(folder, name))));
  t.strictSame(
    open.filter((path) => path?.startsWith(cwd)),
    [],
  );
});

t.test('it ends after an update, an undo or the loss of its directory', async (t) => {
  const { warm, installed, halod, state } = await laptop(t);
  const causes = {
    update: () => copyFileSync(programPath('halod'), installed),
    undo: () => halod(['setup', 'claude-code', '--undo']),
    deletion: () => rmSync(state, { recursive: true }),
  };
  for (const [name, cause] of Object.entries(causes)) {
    const pid = await warm();
    await cause();
    await t.resolves(untilEnded(pid), name);
  }
});

t.test('it ends when idle, and beside three idle ones', async (t) => {
  const state = join(newInstallation().directory, 'state');
  mkdirSync(state);
  const residents = await Residents.install(t, state);
  let sleptMs = 0;
  const host = { ...systemHost, clock: { ...systemClock, wallMs: () => Date.now() + sleptMs } };
  const running = ['a', 'b', 'c'].map((digest) => new Resident(state, digest, host).run());
  await new Resident(state, 'd', host).run();
  t.equal(residents.idle.length, 3);
  sleptMs = 600_000;
  await Promise.all(running);
  t.strictSame(residents.idle, []);
});
