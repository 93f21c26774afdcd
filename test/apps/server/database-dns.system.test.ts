/** A replica while the DNS name of its database cannot be resolved. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { requireInstalled } from '../../fixtures/installed.js';
import { succeeds } from '../../fixtures/programs/child.js';
import { startReplicas } from '../../fixtures/programs/halo-cluster.js';
import { eventually, HaloServer } from '../../fixtures/programs/halo-server.js';
import { appliesHere } from '../../fixtures/restricted.js';

const WITHIN_MS = 20_000;
const HOST = 'database.test';
const ENTRY = `127.0.0.1 ${HOST}\n`;
/** The replica resolves names only through a hosts file of the test, and queries no DNS server. */
const WITH_OWN_HOSTS =
  'mount --bind "$1/hosts" /etc/hosts && mount --bind "$1/nsswitch.conf" /etc/nsswitch.conf && ' +
  'shift && exec "$@"';

t.test('a DNS failure is a problem, and the replica still reconnects and serves', async (t) => {
  if (!appliesHere(t, 'a failing name lookup')) return;
  const canMount = succeeds('unshare', ['-Urm', 'true']);
  if (!requireInstalled(t, 'unshare with user namespaces', canMount)) return;
  const site = await startReplicas(0);
  t.teardown(() => site.stop());
  const folder = t.testdir({ hosts: ENTRY, 'nsswitch.conf': 'hosts: files\n' });
  const launcher = ['unshare', '-Urm', 'sh', '-c', WITH_OWN_HOSTS, 'sh', folder];
  const url = site.database.url.replace('127.0.0.1', HOST);
  const storage = [...site.storage(url), '--database-insecure-tls'];
  const server = HaloServer.spawn(site.installation, storage, [], undefined, {}, launcher);
  site.servers.push(server);
  await server.ready();
  const isReported = async (): Promise<boolean> =>
    (await server.admin('GET', '/api/v1/overview')).text.includes('database_dns_failing');
  t.equal(await isReported(), false);

  writeFileSync(join(folder, 'hosts'), '');
  await eventually(isReported, WITHIN_MS, 'the problem');
  t.equal((await server.call('GET', '/readyz')).status, 200);
  const sessions = `FROM pg_stat_activity
    WHERE datname = current_database() AND usename = 'halo_serving'`;
  await site.database.sql(`SELECT pg_terminate_backend(pid, 10000) ${sessions}`);
  const commits = async (): Promise<boolean> =>
    (await server.admin('PUT', '/api/v1/kill-list/model/m', { reason: 'A test.' })).status === 200;
  await eventually(commits, WITHIN_MS, 'a commit on a new connection');
  for (const statement of ['halo_leases', 'pg_notify']) {
    const isBack = async (): Promise<boolean> =>
      (await site.database.sql(`SELECT 1 ${sessions} AND query ~ '${statement}'`)).length > 0;
    await eventually(isBack, WITHIN_MS, `the connection for ${statement}`);
  }
  t.match(server.output, /Using the last known address of the database/);

  writeFileSync(join(folder, 'hosts'), ENTRY);
  await eventually(async () => !(await isReported()), WITHIN_MS, 'the end of the problem');
});
