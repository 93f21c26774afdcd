/** A company's setup on machines behind its Caddyfile: as `halo up`, or as the systemd units. */
import { appendFileSync, cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Test } from 'tap';
import { WITHIN_MS } from '../../fixtures/gateway/site.js';
import { start } from '../../fixtures/programs/child.js';
import { HaloServer } from '../../fixtures/programs/halo-server.js';
import { ROOT } from '../fixtures/chart.js';
import { unitValues } from '../fixtures/units.js';
import type { Company } from './company.js';

/** Resolves with a function that stops Caddy. */
export async function deployUp(t: Test, company: Company): Promise<() => Promise<void>> {
  const { setup } = company;
  await setup.up();
  return startCaddy(t, company, [setup.ready.url], [setup.ready.gatewayUrl]);
}

/** Follows "Move a setup to replicas" of docs/operations/postgresql.md, with two machines. */
export async function deployUnits(t: Test, company: Company): Promise<void> {
  const { setup, directory } = company;
  await setup.up();
  const created = await setup.admin('POST', '/gateways', { name: 'second' });
  company.add('secrets/mcp-session-key', 'a-session-key-that-both-gateways-have');
  company.add('gateway.yaml', 'sessionKeyFile: secrets/mcp-session-key');
  await company.moveToPostgres(t);
  company.add('server.env', `HALO_AUDIT_ARCHIVE_DIR="${join(directory, 'data/archive')}"`);
  company.add('server.env', 'HALO_LISTEN=127.0.0.1:0');

  const machines = ['first', 'second'].map((name) => join(setup.home, name));
  for (const machine of machines) {
    const filter = (path: string) => !/\/(data|owner-url)$/.test(path);
    cpSync(directory, join(machine, 'srv/halos'), { recursive: true, filter });
    mkdirSync(join(machine, 'srv/halos/data'));
    mkdirSync(join(machine, 'etc/halos'), { recursive: true });
  }
  writeFileSync(join(machines[1]!, 'srv/halos/secrets/gateway-token'), created.token);
  const startAll = (name: string) => Promise.all(machines.map((one) => startUnit(t, one, name)));
  const servers = await startAll('server');
  for (const machine of machines) {
    const variables = `HALO_SERVER_URL=${servers.join()}\nHALO_LISTEN=127.0.0.1:0\n`;
    appendFileSync(join(machine, 'etc/halos/gateway.env'), variables);
  }
  await startCaddy(t, company, servers, await startAll('gateway'));
}

/** Runs a unit with its drop-in as systemd would, below the root `machine`. Returns its URL. */
async function startUnit(t: Test, machine: string, name: string): Promise<string> {
  const unit = [`halo-${name}.service`, `setup-${name}.conf`]
    .map((file) => readFileSync(join(ROOT, 'deploy/systemd', file), 'utf8'))
    .join('\n');
  const files = unitValues(unit, 'EnvironmentFile').map((path) => join(machine, path));
  const assignments = [
    ...unitValues(unit, 'Environment'),
    ...files.flatMap((file) => readFileSync(file, 'utf8').split('\n')),
  ];
  const variables = assignments.flatMap((line) => {
    const [, variable, value] = /^(\w+)="?(.*?)"?$/.exec(line) ?? [];
    return variable === undefined ? [] : [[variable, value]];
  });
  const [, ...args] = unitValues(unit, 'ExecStart').at(-1)!.split(/ +/);
  const ready = join(machine, `${name}-ready`);
  const [workingDirectory = ''] = unitValues(unit, 'WorkingDirectory');
  const program = HaloServer.run(
    args.map((word) => word.replace('/opt/halos/', ROOT)),
    ready,
    { ...Object.fromEntries(variables), HALO_READY_FILE: ready },
    ['env', `--chdir=${join(machine, workingDirectory)}`],
  );
  t.teardown(() => program.stop('SIGKILL'));
  await program.ready();
  return program.url;
}

/** Runs the setup's Caddyfile with these upstreams, which take turns. */
async function startCaddy(
  t: Test,
  { setup, certificate, port }: Company,
  servers: readonly string[],
  gateways: readonly string[],
): Promise<() => Promise<void>> {
  const { home, environment } = setup;
  writeFileSync(join(home, 'tls.pem'), certificate.certificate + certificate.key);
  const upstreams = (urls: readonly string[]) => `${urls.join(' ')} {\nlb_policy round_robin`;
  const site = setup
    .read('halos/Caddyfile')
    .replace(`:${port} {`, '$&\nbind 127.0.0.1\ntls tls.pem tls.pem')
    .replace(/\S+:8100 \{/, upstreams(gateways))
    .replace(/\S+:8080 \{/, upstreams(servers));
  // `freePort` reserves a port by holding it for UDP, which HTTP/3 would need.
  const options = 'admin off\nauto_https disable_redirects\nservers {\nprotocols h1 h2\n}';
  writeFileSync(join(home, 'Caddyfile'), `{\n${options}\n}\n${site}`);
  const caddy = start(t, 'caddy', ['run'], { cwd: home, env: environment });
  await caddy.printed(/serving initial configuration/, WITHIN_MS);
  return async () => {
    await caddy.stop('SIGKILL');
  };
}
