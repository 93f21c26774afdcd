/**
 * Follows docs/operations/kubernetes.md with the chart's containers: a server with the file
 * backend, an import by the documented Job, a cluster with a halo-shadow worker, and a gateway.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { newTokenKeyPem } from '#actors/agents/options.js';
import { GatewaySite } from '../fixtures/gateway/site.js';
import { requirePrograms } from '../fixtures/installed.js';
import { matches } from '../fixtures/match.js';
import { HALOS, POLICIES, SCHEMA } from '../fixtures/policy-files.js';
import { startCluster } from '../fixtures/postgres/database.js';
import type { HaloServer } from '../fixtures/programs/halo-server.js';
import { JOB_TOKEN } from '../fixtures/programs/shadow-workers.js';
import {
  CHART,
  type ChartRenderer,
  type Manifest,
  manifestsIn,
  openChartRenderer,
  PAGE,
  pageBlocks,
} from './fixtures/chart.js';
import { type Objects, Pods } from './fixtures/pods.js';

const GATEWAY = {
  providers: [
    { name: 'main', dialect: 'openai', url: 'http://127.0.0.1:1', keyFile: 'provider.key' },
  ],
  models: [{ name: 'mini', provider: 'main', maxInputTokens: 1, maxOutputTokens: 1 }],
  pricesFile: 'prices.yaml',
  // The test calls with a device's credential.
  requireAgent: false,
};
const SHADOW = {
  limit: 5_000_000,
  candidates: [
    {
      name: 'mini',
      url: 'http://127.0.0.1:1/v1',
      model: 'mini',
      keyFile: 'provider.key',
      inputPrice: 150_000,
      outputPrice: 600_000,
      maxOutputTokens: 100,
    },
  ],
};

/** The values of the page's restore command. */
const extraArgs = /migrateJob\.extraArgs=\{(.*)\}/.exec(PAGE)?.[1]?.split(',');
const RESTORE = { server: { database: { caSecret: null, migrateJob: { extraArgs } } } };

if (requirePrograms(t, 'helm')) {
  const charts = openChartRenderer();
  t.teardown(() => charts.close());
  testPods(charts);
}

function testPods(charts: ChartRenderer): void {
  const rendered = (name: string, more: object = {}) => {
    const { manifests } = charts.render(join(CHART, `ci/${name}-values.yaml`), more);
    return (kind: string): Manifest => manifests.find((each) => each.kind === kind)!;
  };

  t.test('the chart’s pods take a server from files to a cluster', async (t) => {
    const pods = new Pods();
    const cluster = await startCluster();
    t.teardown(async () => {
      await pods.close();
      await cluster.stop();
    });
    const onFiles = rendered('files')('StatefulSet');
    const old = await pods.start(onFiles, 'halos-0', {});
    const store = join(pods.claim('halos-data'), 'store');
    const minted = pods.halo(onFiles, 'halos-0', old, 'enroll-token', 'ann', '--json');
    const { token } = JSON.parse(minted.out);
    const body = { token, name: 'laptop', platform: 'linux' };
    const { credential } = (await old.call('POST', '/api/v1/enroll', { body })).json;
    await old.stop();

    const database = await cluster.emptyDatabase();
    const objects: Objects = {
      'halos-database': { 'database-url': database.url },
      'halos-database-owner': { 'database-url': database.ownerUrl },
      'halos-secrets': {
        'signing-key.pem': readFileSync(join(store, 'signing-key.pem'), 'utf8'),
        'admin-tokens': readFileSync(join(store, 'admin-token'), 'utf8'),
        'token-key.pem': newTokenKeyPem(),
      },
      'halos-policy': {
        'halos.yaml': HALOS,
        'tools.cedar': POLICIES,
        'schema.cedarschema': SCHEMA,
      },
    };
    const inCluster = rendered('cluster', { server: { database: { caSecret: null } } });
    const [, importing = ''] = pageBlocks();
    for (const job of [inCluster('Job'), ...manifestsIn(importing)]) {
      const { code, err } = pods.run(job, objects);
      t.equal(code, 0, job.metadata.name);
      if (code !== 0) t.comment(err);
    }
    const restoring = rendered('cluster', RESTORE)('Job');
    matches(t, pods.run(restoring, objects), { code: 0, out: /storage epoch is now/ });
    const replicas = await Promise.all(
      ['halos-0', 'halos-1'].map((pod) => pods.start(inCluster('StatefulSet'), pod, objects)),
    );
    for (const replica of replicas) t.equal(await replica.authenticate(credential), 'in');

    const [{ url }] = replicas as [HaloServer, HaloServer];
    const made = pods.halo(
      inCluster('StatefulSet'),
      'halos-0',
      replicas[0]!,
      'gateway',
      'create',
      'shadow',
      '--json',
    );
    const gateway = JSON.parse(made.out);
    const beside = rendered('shadow-cluster', { shadow: { killList: { serverUrl: url } } });
    const worker = await pods.start(beside('Deployment'), 'halos-shadow-0', {
      'shadow-database': { 'database-url': database.url },
      'shadow-config': { 'shadow.yaml': JSON.stringify(SHADOW) },
      'shadow-secrets': {
        'job-token': JOB_TOKEN,
        'pair-key': Buffer.alloc(32, 7).toString('base64'),
        'provider.key': 'sk-a-key',
        'gateway-token': gateway.token,
      },
    });
    const budget = await worker.call('GET', '/api/v1/shadow-budget', { token: JOB_TOKEN });
    matches(t, budget, { status: 200, json: { limit: SHADOW.limit } });
  });

  t.test('the chart’s gateway pod starts and serves its models', async (t) => {
    const pods = new Pods();
    t.teardown(() => pods.close());
    const { server } = await GatewaySite.start(t);
    const { token } = await server.createGateway('pod');
    const values = { server: { enabled: false }, gateway: { serverUrl: server.url } };
    const gateway = await pods.start(
      rendered('gateway', values)('StatefulSet'),
      'halos-gateway-0',
      {
        'gateway-config': { 'gateway.yaml': JSON.stringify(GATEWAY), 'prices.yaml': 'prices: {}' },
        'gateway-secrets': { 'provider.key': 'sk-a-key', 'gateway-token': token },
      },
    );
    const { credential } = await server.enroll();
    const { json } = await gateway.call('GET', '/v1/models', { token: credential });
    matches(t, json.data, [{ id: 'mini' }]);
  });
}
