/** The dashboard's queries are valid PromQL, show an outage, and name only exported metrics. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { spawnGateway, writeGatewayFiles } from '../fixtures/gateway/site.js';
import { requirePrograms } from '../fixtures/installed.js';
import { runSync } from '../fixtures/programs/child.js';
import { eventually, HaloServer, newInstallation } from '../fixtures/programs/halo-server.js';
import { installShadow } from '../fixtures/programs/shadow-workers.js';
import { ROOT } from './fixtures/chart.js';

const { panels } = JSON.parse(readFileSync(join(ROOT, 'deploy/grafana/halos.json'), 'utf8'));
const queries: string[] = panels.flatMap(({ targets = [] }: any) =>
  targets.map(({ expr }: any) => expr),
);

t.test('every query is valid PromQL', async (t) => {
  if (!requirePrograms(t, 'promtool')) return;
  const rules = queries.map((query, at) => ({
    record: `query_${at}`,
    expr: query.replaceAll('$__rate_interval', '5m'),
  }));
  const file = join(t.testdir(), 'rules.json');
  writeFileSync(file, JSON.stringify({ groups: [{ name: 'dashboard', rules }] }));
  const { code, out, err } = runSync('promtool', ['check', 'rules', file]);
  t.equal(code, 0, `${out}${err}`);
});

t.test('the overview shows an outage, and only in the selected namespace', async (t) => {
  if (!requirePrograms(t, 'promtool')) return;
  const expectation = (title: string, namespace: string, value: number) => ({
    expr: panels
      .find((panel: any) => panel.title === title)
      ?.targets[0].expr.replaceAll('$namespace', namespace)
      .replaceAll(/\$(job|instance)/g, '.*'),
    exp_samples: [{ labels: '{}', value }],
  });
  const test = {
    interval: '1m',
    input_series: [
      { series: 'up{job="halos",namespace="prod",instance="a"}', values: '0' },
      { series: 'up{job="halos",namespace="staging",instance="b"}', values: '1' },
      { series: 'halo_kill_list_version{job="halos",namespace="staging"}', values: '7' },
      { series: 'halo_kill_list_version{job="halos",instance="outside-kubernetes"}', values: '7' },
    ],
    promql_expr_test: [
      expectation('Replicas', 'prod', 0),
      expectation('Targets down', 'prod', 1),
      expectation('Targets down', 'staging', 0),
      expectation('Replicas', '.*', 2),
    ],
  };
  const file = join(t.testdir(), 'tests.json');
  writeFileSync(file, JSON.stringify({ tests: [test] }));
  const { code, out, err } = runSync('promtool', ['test', 'rules', file]);
  t.equal(code, 0, `${out}${err}`);
  t.strictSame(
    queries.filter((query) => !query.includes('namespace=~"$namespace"')),
    [],
  );
});

t.test('every query names a metric that a program exports', async (t) => {
  const installation = newInstallation();
  const { directory } = installation;
  const server = await HaloServer.start(installation, ['--data-dir', join(directory, 'data')]);
  t.teardown(() => server.stop('SIGKILL'));
  // Neither program calls its provider here.
  const files = writeGatewayFiles(directory, server.url, { budgets: [] });
  const { token } = await server.createGateway('one');
  writeFileSync(join(files, 'token'), token, { mode: 0o600 });
  const gateway = spawnGateway(files, server.url, '--metrics-listen', '127.0.0.1:0');
  t.teardown(() => gateway.stop('SIGKILL'));
  const worker = await installShadow(t, server.url, ['small']).start([
    '--data-dir',
    join(directory, 'shadow'),
  ]);
  await gateway.ready();
  const exported = new Set(['up']);
  const namesIn = (query: string) => [...query.matchAll(/(\w+)\{/g)].map(([, name = '']) => name);
  const hasAll = async (): Promise<boolean> => {
    for (const { metricsUrl } of [server, gateway, worker]) {
      const scrape = await (await fetch(`${metricsUrl}/metrics`)).text();
      for (const [, name, type] of scrape.matchAll(/^# TYPE (\S+) (\S+)$/gm)) {
        exported.add(type === 'histogram' ? `${name}_bucket` : String(name));
      }
    }
    return queries.flatMap(namesIn).every((name) => exported.has(name));
  };
  // Some metrics appear after background work. The assertions below name a missing one.
  await eventually(hasAll, 30_000, 'every metric').catch(t.error);
  t.ok(queries.length > 20, `${queries.length} queries`);
  for (const names of queries.map(namesIn)) {
    t.ok(names.length > 0 && names.every((name) => exported.has(name)), names.join());
  }
});
