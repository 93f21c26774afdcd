/**
 * The commands, variables and addresses of `compose.yaml`, without Docker: each container is a
 * process in a network namespace of its own, on a bridge in this test's namespace.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { isIsolated, runIsolated } from '../apps/gateway/fixtures/workstation.js';
import { WITHIN_MS } from '../fixtures/gateway/site.js';
import { selfSigned } from '../fixtures/http/certificate.js';
import { call } from '../fixtures/http/http-client.js';
import { containing, matches } from '../fixtures/match.js';
import { Child, mustRunSync } from '../fixtures/programs/child.js';
import { eventually } from '../fixtures/programs/halo-server.js';
import { NewSetup, programPath } from '../fixtures/programs/new-setup.js';

const DOMAIN = 'halo.example.com';

function ip(words: string): void {
  mustRunSync('ip', words.split(' '));
}

if (!isIsolated()) {
  runIsolated(t, import.meta.url, 'Compose’s network', 'caddy', 'docker-compose');
} else {
  const setup = await NewSetup.init(t, ['anthropic'], '--domain', DOMAIN);
  const cwd = join(setup.home, 'halos');
  const config = mustRunSync('docker-compose', ['config', '--format', 'json'], { cwd });
  const { services, networks } = JSON.parse(config);
  const [base, bits] = networks.halos.ipam.config[0].subnet.split('/');
  const host = base.replace(/0$/, '1');
  const addressOf = (name: string): string => services[name].networks.halos.ipv4_address;
  ip('link add bridge0 type bridge');
  ip(`address add ${host}/${bits} dev bridge0`);
  ip('link set bridge0 up');

  const { certificate, key } = selfSigned(DOMAIN);
  writeFileSync(join(cwd, 'tls.pem'), certificate + key);
  setup.edit('halos/Caddyfile', (text) => text.replace(`${DOMAIN} {`, '$&\ntls tls.pem tls.pem'));

  let log = '';
  /** Its namespace ends with the process, as a container's does. */
  const start = async (name: string, ready: string, ...command: string[]) => {
    const address = addressOf(name);
    const script = `echo waiting; read go; ip link set lo up
      ip address add ${address}/${bits} dev eth0
      ip link set eth0 address 02:00:00:00:00:0${address.at(-1)} up; exec "$@"`;
    const env = { ...setup.environment, ...services[name].environment };
    const child = new Child('unshare', ['--net', 'sh', '-ec', script, 'sh', ...command], {
      cwd,
      env,
    });
    t.teardown(() => child.stop('SIGKILL'));
    await child.printed(/waiting\n/);
    ip(`link add v${child.pid} master bridge0 up type veth peer name eth0 netns ${child.pid}`);
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', (text) => {
        log += text;
      });
    }
    child.stdin.end('\n');
    await child.printed(new RegExp(RegExp.escape(ready)), 2 * WITHIN_MS);
    return child;
  };
  const startCaddy = () => start('caddy', 'serving initial configuration', 'caddy', 'run');
  const startHalos = () =>
    start('halos', 'Halos is ready.', process.execPath, programPath('halo'), 'up');
  const viaCaddy = (path: string, headers = {}) =>
    call(`https://${addressOf('caddy')}`, 'GET', path, {
      headers: { host: DOMAIN, ...headers },
      ca: certificate,
    });
  const statuses = async () => [
    (await viaCaddy('/readyz')).status,
    (await viaCaddy('/v1/models')).status,
  ];

  const caddy = await startCaddy();
  const halos = await startHalos();

  await t.test('only Caddy can name a client’s address, and sign-in links work', async (t) => {
    const forged = { 'x-forwarded-for': '203.0.113.9', authorization: 'Bearer wrong' };
    const logged = log.length;
    await viaCaddy('/api/v1/auth/device', forged);
    await call(`http://${addressOf('halos')}:8080`, 'GET', '/api/v1/auth/device', {
      headers: forged,
    });
    const clients = () => log.slice(logged).match(/(?<="client":")[^"]+/g) ?? [];
    await eventually(() => clients().length >= 2, WITHIN_MS, 'the log');
    t.strictSame(clients(), [host, host]);
    matches(t, log, containing('halo login-link ann'));
  });

  await t.test('either container can restart alone', async (t) => {
    t.strictSame(await statuses(), [200, 401]);
    await caddy.stop();
    await startCaddy();
    t.strictSame(await statuses(), [200, 401]);
    await halos.stop();
    matches(t, (await viaCaddy('/v1/models')).text, containing('Halos is unavailable'));
    await startHalos();
    t.strictSame(await statuses(), [200, 401]);
  });
}
