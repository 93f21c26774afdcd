/** The units and the Compose file of `halo init --domain`. Neither systemd nor Docker runs. */
import { existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { serviceFiles } from '#apps/halo/init/services.js';
import { open, requestFor } from '../fixtures/gateway/client.js';
import { WITHIN_MS } from '../fixtures/gateway/site.js';
import { requirePrograms } from '../fixtures/installed.js';
import { containing, matches } from '../fixtures/match.js';
import { runSync, start } from '../fixtures/programs/child.js';
import { eventually } from '../fixtures/programs/halo-server.js';
import { NewSetup } from '../fixtures/programs/new-setup.js';

/** On systemd's scale from 0 (safe) to 10. An unhardened network service scores 9.6. */
const EXPOSURE_MAX = 2;

// Its directory has a space in its path.
const setup = await NewSetup.init(t, ['anthropic'], '--domain', 'halo.example.com:8443');
const directory = join(setup.home, 'halos');
const unit = setup.read('halos/systemd/halos.service');

function wordsOf(key: string): string[] {
  const line = new RegExp(`^${key}=(.*)$`, 'm').exec(unit)![1]!;
  return line.match(/"[^"]*"|\S+/g)!.map((word) => word.replaceAll('"', ''));
}

if (requirePrograms(t, 'systemd-analyze')) {
  t.test('systemd accepts the units, and rates them as hardened', async (t) => {
    const paths = readdirSync(join(directory, 'systemd'))
      .filter((name) => !name.endsWith('.conf'))
      .map((name) => join(directory, 'systemd', name));
    const analyze = (...args: string[]) => runSync('systemd-analyze', args);
    matches(t, analyze('verify', ...paths), { code: 0, err: '' });
    for (const path of paths.filter((one) => one.endsWith('.service'))) {
      const { out } = analyze('security', '--offline=true', '--no-pager', path);
      const exposure = Number(/exposure level for \S+ ([\d.]+)/.exec(out)?.[1]);
      t.ok(exposure <= EXPOSURE_MAX, `${path} scores ${exposure}`);
    }
  });
}

t.test('a path stays one word, and systemd expands nothing in it', async (t) => {
  const program = ['/node', '/halo.js'] as const;
  const files = serviceFiles(
    { directory: '/a "b" 5%h $HOME', program, user: 'u', owner: '1:1' },
    'a',
  );
  matches(t, files[0]![1], containing('ExecStart=/node /halo.js up "/a \\"b\\" 5%%h $$HOME"\n'));
  matches(t, files[0]![1], containing('ReadWritePaths="-/a \\"b\\" 5%%h $HOME/data" '));
});

if (requirePrograms(t, 'docker-compose')) {
  t.test('Compose accepts the file, which publishes only Caddy', async (t) => {
    const options = { cwd: directory };
    const { out, err } = runSync('docker-compose', ['config', '--format', 'json'], options);
    t.equal(err, '');
    const { services } = JSON.parse(out);
    matches(t, services, {
      caddy: { ports: [{ published: '80' }, { published: '8443' }] },
      halos: { command: ['halo', 'up'], ports: undefined, stop_grace_period: '5m30s' },
    });
    const { caddy, halos } = services;
    t.strictSame([caddy.network_mode, halos.network_mode], [undefined, undefined]);
    t.equal(halos.environment.HALO_TRUSTED_PROXIES, `${caddy.networks.halos.ipv4_address}/32`);
    t.equal(caddy.environment.HALOS_HOST, halos.networks.halos.ipv4_address);
    t.equal(caddy.stop_grace_period, halos.stop_grace_period);
    for (const { logging } of [caddy, halos]) t.equal(logging.options['max-size'], '50m');
    matches(t, caddy, { cap_drop: ['ALL'], cap_add: ['NET_BIND_SERVICE'] }, 'it reads no secret');
    t.ok(halos.depends_on?.caddy, 'Caddy stops after the running responses have ended');
    t.notOk(halos.depends_on?.caddy.restart, 'a restart of Caddy leaves Halos running');
  });
}

t.test('at shutdown, the unit stops before its proxy and database', async (t) => {
  t.strictSame(wordsOf('After').slice(1), ['caddy.service', 'postgresql.service']);
});

t.test('the unit’s command writes only where it may, and lets a stream finish', async (t) => {
  const changeTimes = () =>
    readdirSync(directory, { recursive: true, encoding: 'utf8' })
      .filter(
        (name) =>
          !wordsOf('ReadWritePaths').some((path) =>
            join(directory, name).startsWith(path.replace(/^-/, '')),
          ),
      )
      .map((name) => [name, statSync(join(directory, name)).ctimeMs]);
  const before = changeTimes();
  const [node, ...args] = wordsOf('ExecStart');
  const env = { ...setup.environment, HALO_LISTEN: '127.0.0.1:0' };
  const child = start(t, node!, args, { cwd: '/', env, stdio: ['ignore', 'pipe', 'ignore'] });
  await child.printed(/Halos is ready\./, 2 * WITHIN_MS);
  setup.ready = JSON.parse(setup.read('halos/data/up.json'));
  const { key } = await setup.admin('POST', '/api-keys', { user: 'ann', name: 'a test' });
  const arriving = setup.provider.next();
  const body = requestFor('messages', { model: 'claude-opus-4-1', stream: true });
  const opening = open(setup.ready.gatewayUrl, key, { path: '/v1/messages', body });
  const upstream = await arriving;
  upstream.send(upstream.events.slice(0, 3).join(''));
  const reply = await opening;
  child.signal('SIGTERM');
  const isDraining = () =>
    fetch(setup.ready.gatewayUrl).then(
      () => false,
      () => true,
    );
  await eventually(isDraining, WITHIN_MS, 'the shutdown');
  const kill = await setup.run('halo', 'kill', 'user', 'bob', '--reason', 'A test', '--yes');
  matches(t, kill, { code: 0 }, '`halo` still finds the server');
  upstream.finish(3);
  matches(t, (await reply.ended).text, containing('message_stop'));
  t.equal((await child.ended()).code, 0);
  t.strictSame(changeTimes(), before);
  t.notOk(existsSync(join(directory, 'data/up.json')));
  matches(t, setup.read('halos/server.env'), /^HALO_SHUTDOWN_GRACE=5m$/m);
  t.strictSame(wordsOf('TimeoutStopSec'), ['330s']);
});
