/** Some system tests cover less when a program is missing. This names it, and fails in CI. */
import t from 'tap';
import { hasChromium } from './fixtures/http/chromium.js';
import { hasHeadersMore, hasNginx } from './fixtures/http/nginx.js';
import { isOnPath, requireInstalled } from './fixtures/installed.js';
import { hasPostgres } from './fixtures/postgres/installations.js';
import { hasPgbouncer } from './fixtures/postgres/pgbouncer.js';

const ON_PATH = [
  'caddy',
  'curl',
  'git',
  'haproxy',
  'helm',
  'docker-compose',
  'nsenter',
  'openssl',
  'promtool',
  'python3',
  'script',
  'setpriv',
  'systemd-analyze',
  'traefik',
  'unshare',
];

t.test('every program that the system tests use is installed', async (t) => {
  const programs = {
    ...Object.fromEntries(ON_PATH.map((name) => [name, isOnPath(name)])),
    chromium: hasChromium(),
    nginx: hasNginx(),
    'the headers-more module of nginx': hasHeadersMore(),
    pgbouncer: hasPgbouncer(),
    'PostgreSQL 15': hasPostgres(15),
    'PostgreSQL 18': hasPostgres(18),
  };
  for (const [name, isInstalled] of Object.entries(programs)) {
    if (requireInstalled(t, name, isInstalled)) t.pass(name);
  }
});
