/** How soon a replica reports that it is not ready, and what it logs. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { COMMIT_WAIT_MS } from '#runtime/streams/freshness.js';
import { matches } from '../../fixtures/match.js';
import { policyFiles } from '../../fixtures/policy-files.js';
import { startHaloCluster } from '../../fixtures/programs/halo-cluster.js';
import {
  eventually,
  type HaloResponse,
  HaloServer,
  newInstallation,
  pause,
  READY_WITHIN_MS,
} from '../../fixtures/programs/halo-server.js';
import { scrapeMetric } from '../../fixtures/programs/scrape-metric.js';

/** The documented bounds for noticing an outage and for recovering from it. */
const UNREADY_WITHIN_MS = 3_000;
const BACK_WITHIN_MS = 15_000;

const readyz = async (server: HaloServer): Promise<number> =>
  (await server.call('GET', '/readyz')).status;

t.test('requests get 503 while PostgreSQL is down, and succeed after its restart', async (t) => {
  const { cluster, servers, stop } = await startHaloCluster(1, { fsync: true });
  t.teardown(stop);
  const [server] = servers as [HaloServer];
  const { credential } = await server.enroll();
  t.equal(await server.authenticate(credential), 'in');
  t.ok((await scrapeMetric(server, 'halo_db_open_connections')) > 0);
  const errorsBefore = await scrapeMetric(server, 'halo_db_errors_total');
  const loggedAtStartup = server.output.length;
  await cluster.server.kill();
  // Outlasts the read lease of the request above.
  await pause(COMMIT_WAIT_MS);
  const seen: HaloResponse[] = [];
  const ask = async (): Promise<HaloResponse> => {
    const answer = await server.call('GET', '/api/v1/auth/device', { token: credential });
    seen.push(answer);
    return answer;
  };
  for (let count = 0; count < 20; count += 1) await ask();
  for (const { status, headers, json } of seen) {
    matches(t, { status, code: json.code }, { status: 503, code: 'store_unavailable' });
    t.match(headers.get('retry-after'), /^\d+$/);
  }
  // Actors and their connections add reasons of their own, before or after the next probe.
  const isUnwritable = async (): Promise<boolean> => {
    const { status, text } = await server.call('GET', '/readyz');
    return status === 503 && text.includes('storage is not writable');
  };
  const tookMs = await eventually(isUnwritable, UNREADY_WITHIN_MS);
  t.comment(`unready after ${tookMs} ms`);
  t.equal((await server.call('GET', '/healthz')).status, 200, 'the process is still alive');
  const status = async (): Promise<any> => (await server.admin('GET', '/v1/status')).json;
  const { ready, reasons } = (await status()).readiness;
  matches(t, { ready, first: reasons[0] }, { ready: false, first: /storage is not writable/ });
  const warnings = () =>
    server.output
      .slice(loggedAtStartup)
      .split('\n')
      .filter((line) => /"level":"(warn|error)"/.test(line));
  const unready = (): number => warnings().filter((line) => line.includes('"Not ready."')).length;
  await eventually(() => unready() > 0, BACK_WITHIN_MS, 'the log line');
  t.equal(unready(), 1);
  t.ok(warnings().length <= 5, `an outage is logged only when it begins: ${warnings().join('\n')}`);
  const isUnknown = async (): Promise<boolean> => (await status()).chain_lag_records === null;
  await eventually(isUnknown, BACK_WITHIN_MS, 'an unknown audit backlog');
  await cluster.server.start();
  const backMs = await eventually(async () => (await ask()).status === 200, BACK_WITHIN_MS);
  t.comment(`service again after ${backMs} ms`);
  await eventually(async () => (await readyz(server)) === 200, BACK_WITHIN_MS);
  t.strictSame(
    [...new Set(seen.map(({ status }) => status))].sort(),
    [200, 503],
    'no other status',
  );
  t.ok((await scrapeMetric(server, 'halo_db_errors_total')) > errorsBefore, 'errors are counted');
  await server.enroll();
});

t.test('a missing policy directory is reported, and can be created later', async (t) => {
  const installation = newInstallation();
  const policies = join(installation.directory, 'polices');
  const storage = ['--data-dir', join(installation.directory, 'data')];
  const server = HaloServer.spawn(installation, storage, ['--policy-dir', policies]);
  t.teardown(() => server.stop());
  const isNamed = () => server.output.includes(`"policyDir":"${policies}"`);
  await eventually(isNamed, READY_WITHIN_MS, 'its name in the log');
  const warning = /"level":"warn".*"url":"http:[^"]+","reasons":\[.*no valid policy/;
  await eventually(
    () => warning.test(server.output),
    READY_WITHIN_MS,
    'a warning with URL and reason',
  );
  mkdirSync(policies);
  for (const { name, text } of policyFiles()) writeFileSync(join(policies, name), text);
  await server.ready();
  t.equal(await readyz(server), 200);
});
