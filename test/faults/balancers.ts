/** The shipped load balancers for several replicas. Only their addresses and TLS are changed. */
import { readFileSync } from 'node:fs';
import type { Test } from 'tap';
import { runCaddy, startCaddy } from '../deploy/fixtures/caddy.js';
import { startHaproxy } from '../deploy/fixtures/haproxy.js';
import { replaced, startNginx } from '../fixtures/http/nginx.js';
import { freePort } from '../fixtures/postgres/server.js';
import { NewSetup } from '../fixtures/programs/new-setup.js';

const MANUAL = new URL('../../../docs/operations/postgresql.md', import.meta.url);
const DOMAIN = 'halo.example.com';

type Ports = readonly [number, number];

export interface Balancer {
  readonly name: string;
  readonly url: string;
  /** The routes that it forwards: all, those of the hook, or those of a browser's sign-in. */
  readonly forwards: 'all' | 'hook' | 'sign-in';
}

/** The `Caddyfile` of `halo init --domain`, with the edits that the manual gives for replicas. */
async function startSetupCaddy(t: Test, [first, second]: Ports) {
  const setup = await NewSetup.init(t, ['anthropic'], '--domain', DOMAIN);
  const [, checks] = /```caddyfile\n([^`]*health_uri[^`]*)```/.exec(readFileSync(MANUAL, 'utf8'))!;
  const port = await freePort();
  const servers = `127.0.0.1:${first} 127.0.0.1:${second}`;
  const site = replaced(setup.read('halos/Caddyfile'), [
    [`\n${DOMAIN} {`, `\nhttp://127.0.0.1:${port} {\n\tbind 127.0.0.1`],
    ['{$HALOS_HOST:127.0.0.1}:8080 {', `${servers} {\nlb_try_duration 5s\n${checks}`],
  ]);
  return runCaddy(site, port);
}

/** nginx with one address, which is that of HAProxy, edited as its file says. */
async function startNginxBeforeHaproxy(t: Test, ports: Ports) {
  const haproxy = await startHaproxy(ports, (text) =>
    replaced(text, [['http-request set-header X-Forwarded-For %[src]', '']]),
  );
  t.teardown(() => haproxy.stop());
  const { port, stop } = await startNginx({
    replicas: [haproxy.port],
    application: 0,
    operators: true,
    editSite: (text) => replaced(text, [[' ssl http2;', ';']]),
  });
  return { url: `http://127.0.0.1:${port}`, stop };
}

/** They stop with `t`. No test calls a protected application, so its port is unused. */
export async function startBalancers(t: Test, ports: Ports): Promise<Balancer[]> {
  const unused = await freePort();
  const caddy = (file: Parameters<typeof startCaddy>[2]) => () =>
    startCaddy(ports, unused, file, undefined, String);
  const starts = [
    ['HAProxy', 'all', () => startHaproxy(ports, String)],
    ['nginx before HAProxy', 'all', () => startNginxBeforeHaproxy(t, ports)],
    ['the setup’s Caddy', 'all', () => startSetupCaddy(t, ports)],
    ['Caddy for devices', 'hook', caddy('Caddyfile')],
    ['Caddy for agents', 'hook', caddy('agents.Caddyfile')],
    ['Caddy for users', 'sign-in', caddy('people.Caddyfile')],
  ] as const;
  const balancers = [];
  for (const [name, forwards, start] of starts) {
    const { url, stop } = await start();
    t.teardown(stop);
    balancers.push({ name, url, forwards });
  }
  return balancers;
}
