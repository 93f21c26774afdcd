/** The Helm chart, rendered by Helm and checked against the types of the Kubernetes API. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import t, { type Test } from 'tap';
import { parse } from 'yaml';
import {
  CHAIN_OPTIONS,
  IMPORT_OPTIONS,
  readImportOptions,
} from '#apps/server/commands/import/options.js';
import { readServeOptions, SERVE_OPTIONS } from '#apps/server/options.js';
import { readShadowOptions, SHADOW_OPTIONS } from '#apps/shadow/options.js';
import {
  declareOptions,
  gatherOptions,
  type OptionSpec,
} from '#command-line/options/option-table.js';
import { requirePrograms } from '../fixtures/installed.js';
import { containing, matches, throwsWith } from '../fixtures/match.js';
import { runSync } from '../fixtures/programs/child.js';
import {
  CHART,
  type ChartRenderer,
  chartFile,
  helm,
  type Manifest,
  manifestsIn,
  openChartRenderer,
  PAGE,
  pageBlocks,
  ROOT,
} from './fixtures/chart.js';
import { brokenReferences } from './fixtures/manifest-references.js';
import { faultsOf } from './fixtures/manifest-types.js';

const IMAGE = { image: { repository: 'registry.example.com/halos' } };
const EXAMPLES = readdirSync(join(CHART, 'ci')).filter((name) => name.endsWith('-values.yaml'));
const REFUSED = readdirSync(join(CHART, 'ci/refused'));
/** For each invalid values file: the path in the schema error, and the templates' message. */
const REASONS: Readonly<Record<string, readonly [string, RegExp]>> = {
  'replicas-on-files.yaml': ['/server/database/existingSecret', /more than one replica requires/],
  'database-and-files.yaml': ['/server/persistence/enabled', /set persistence.enabled to false/],
  'no-store.yaml': ['/server/persistence/enabled', /requires persistence.enabled or database/],
  'database-without-secrets.yaml': ['/server/secrets/existingSecret', /the same secrets/],
  'migration-without-secret.yaml': [
    '/server/database/migrateJob/existingSecret',
    /requires a Secret with the table owner's URL/,
  ],
  'ingress-without-host.yaml': ['/server/ingress/hosts', /specify at least one host/],
  'unreachable-database.yaml': ['/networkPolicy/databaseEgress/to', /pods can reach the database/],
};
/** Typical customizations by users of a chart. */
const EXTRAS = {
  podLabels: { team: 'agents' },
  podAnnotations: { 'example.com/note': 'x' },
  nodeSelector: { 'kubernetes.io/os': 'linux' },
  tolerations: [{ key: 'dedicated', operator: 'Exists' }],
  affinity: { nodeAffinity: {} },
  priorityClassName: 'high',
  extraEnv: [{ name: 'HALO_LEASE_TTL', value: '10s' }],
  extraEnvFrom: [{ configMapRef: { name: 'more' } }],
  extraVolumes: [{ name: 'git', emptyDir: {} }],
  extraVolumeMounts: [{ name: 'git', mountPath: '/git' }],
  extraContainers: [{ name: 'git-sync', image: 'git-sync:v4' }],
  extraInitContainers: [{ name: 'first', image: 'git-sync:v4' }],
  extraPodSpec: { hostAliases: [{ ip: '10.0.0.1', hostnames: ['idp.example.com'] }] },
  service: { extraSpec: { loadBalancerSourceRanges: ['10.0.0.0/8'] } },
};

if (requirePrograms(t, 'helm')) {
  const charts = openChartRenderer();
  t.teardown(() => charts.close());
  testManifests(charts);
  testInvalidValues(charts);
  testPods(charts);
  testMigrations(charts);
  testLabels(charts);
  testUpgrades(charts);
}

function only(manifests: readonly Manifest[], kind: string): Manifest {
  const found = manifests.filter((manifest) => manifest.kind === kind);
  if (found.length !== 1) throw new Error(`There are ${found.length} of ${kind}.`);
  return found[0]!;
}

/** The Prometheus Operator's types are not part of the Kubernetes API. */
function isTyped({ apiVersion }: Manifest): boolean {
  return !apiVersion.startsWith('monitoring.');
}

function testManifests(charts: ChartRenderer): void {
  t.test('the rendered manifests are valid for Kubernetes', async (t) => {
    const rendered = EXAMPLES.map((name) => charts.render(join(CHART, 'ci', name)));
    const shadow = { ...EXTRAS, enabled: true, config: { existingConfigMap: 'shadow' } };
    const long = { fullnameOverride: 'a-name-of-forty-characters-which-is-most' };
    rendered.push(charts.render(IMAGE, { server: EXTRAS, shadow }));
    rendered.push(charts.render(join(CHART, 'ci/cluster-values.yaml'), long));
    for (const { manifests } of rendered) t.strictSame(brokenReferences(manifests), []);
    const all = rendered.flatMap(({ manifests }) => manifests);
    t.strictSame(faultsOf(all.filter(isTyped)), []);
    t.notOk(all.some(({ kind }) => kind === 'Secret'));
    const wrong = { ...only(rendered[0]!.manifests, 'StatefulSet'), spec: { replica: 1 } };
    matches(t, faultsOf([wrong]), [/"replica"' does not exist/], 'a typo is detected');
  });

  t.test('the shipped alerts match the pods’ job label', async (t) => {
    const { manifests } = charts.render(join(CHART, 'ci/cluster-values.yaml'));
    const { spec } = only(manifests, 'ServiceMonitor');
    const job = spec.endpoints[0].relabelings.find((each: any) => each.targetLabel === 'job');
    const alerts = readFileSync(join(ROOT, 'deploy/prometheus/halos-alerts.yaml'), 'utf8');
    matches(t, alerts, containing(`up{job="${job.replacement}"}`));
    const ports = manifests
      .filter(({ kind }) => kind === 'Service')
      .flatMap((service) => service.spec.ports)
      .filter(({ name }: any) => name === spec.endpoints[0].port);
    t.equal(ports.length, 1, 'each pod is scraped once');

    const [, command = ''] = /\n( *\{ printf [\s\S]*?\}) \| kubectl apply/.exec(PAGE) ?? [];
    const rule = runSync('/bin/sh', ['-c', command], { cwd: ROOT });
    t.strictSame(parse(rule.out), {
      apiVersion: 'monitoring.coreos.com/v1',
      kind: 'PrometheusRule',
      metadata: { name: 'halos', labels: { release: 'prometheus' } },
      spec: parse(alerts),
    });
  });

  t.test('the outbound values become options that name mounted files', async (t) => {
    const { manifests } = charts.render(join(CHART, 'ci/proxy-values.yaml'));
    const [{ args, volumeMounts }] = only(manifests, 'StatefulSet').spec.template.spec.containers;
    t.strictSame(
      args.filter((one: string) => one.startsWith('--outbound-')),
      [
        '--outbound-proxy=http://proxy.example.com:3128',
        '--outbound-no-proxy=.svc,.cluster.local,10.0.0.0/8',
        '--outbound-proxy-key-file=/halos/outbound-proxy/proxy-key',
        '--outbound-ca-file=/halos/outbound-ca/ca.crt',
      ],
    );
    const paths = volumeMounts.map(({ mountPath }: any) => mountPath);
    t.ok(paths.includes('/halos/outbound-proxy') && paths.includes('/halos/outbound-ca'));
  });

  t.test('the chart installs this version', async (t) => {
    const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
    matches(t, parse(chartFile('Chart.yaml')), { version, appVersion: version });
  });
}

function testInvalidValues(charts: ChartRenderer): void {
  t.test('the schema accepts valid values and rejects misspelled ones', async (t) => {
    for (const name of EXAMPLES) {
      matches(
        t,
        helm('lint', '--strict', CHART, '--values', join(CHART, 'ci', name)),
        containing('0 chart(s) failed'),
      );
    }
    const asPart = { global: { region: 'eu' }, enabled: true };
    t.doesNotThrow(() => charts.render(IMAGE, asPart), 'also as a subchart');
    throwsWith(t, () => charts.render(IMAGE, { server: { persistance: {} } }), {
      message: /persistance/,
    });
  });

  t.test('null removes an optional default, but not a required one', async (t) => {
    const openShift = { podSecurityContext: { runAsUser: null, runAsGroup: null, fsGroup: null } };
    const scaled = {
      ...openShift,
      server: { replicas: null, persistence: { storageClass: null } },
    };
    const { manifests } = charts.render(IMAGE, scaled);
    const { spec } = only(manifests, 'StatefulSet');
    t.notOk('replicas' in spec, 'the autoscaler sets replicas');
    t.strictSame(Object.keys(spec.template.spec.securityContext), [
      'fsGroupChangePolicy',
      'runAsNonRoot',
      'seccompProfile',
    ]);
    throwsWith(t, () => charts.render(IMAGE, { server: { preStopSeconds: null } }), {
      message: /preStopSeconds/,
    });
  });

  t.test('invalid values are rejected by both the schema and the templates', async (t) => {
    t.strictSame(REFUSED.toSorted(), Object.keys(REASONS).toSorted());
    for (const name of REFUSED) {
      const [place, reason] = REASONS[name]!;
      const file = join(CHART, 'ci/refused', name);
      throwsWith(
        t,
        () => charts.render(IMAGE, file),
        { message: containing(`at '${place}'`) },
        name,
      );
      throwsWith(t, () => charts.renderWithoutSchema(IMAGE, file), { message: reason }, name);
    }
    throwsWith(t, () => charts.renderWithoutSchema({}), {
      message: /specify the image that you built/,
    });
  });
}

/** Parses a container's arguments with the program's own parser. */
function optionsOf({ spec }: Manifest): any {
  const [word, ...args]: string[] = spec.template.spec.containers[0].args;
  const parsed = (specs: ReadonlyArray<OptionSpec<string>>, words: string[]) => {
    const command = new Command(word).exitOverride().configureOutput({ writeErr: () => {} });
    declareOptions(command, specs);
    command.parse(words, { from: 'user' });
    return gatherOptions<any>(command, specs, {});
  };
  if (word === 'halo-shadow') return readShadowOptions(parsed(SHADOW_OPTIONS, args.slice(1)));
  if (word === 'serve') return readServeOptions(parsed(SERVE_OPTIONS, args));
  return readImportOptions(parsed([...IMPORT_OPTIONS, ...CHAIN_OPTIONS], args), true);
}

function testPods(charts: ChartRenderer): void {
  t.test('audit retention gets its ages, and one volume for all replicas', async (t) => {
    const render = (example: string, auditRetention: object) =>
      charts.render(join(CHART, `ci/${example}-values.yaml`), { server: { auditRetention } });
    const ages = { archiveAfter: '1d', deleteAfter: '2d' };
    const inMs = { archiveAfterMs: 86_400_000, deleteAfterMs: 172_800_000 };
    const single = only(render('files', ages).manifests, 'StatefulSet');
    const directory = '/halos/data/store/archive';
    t.strictSame(optionsOf(single).modules.auditRetention, { ...inMs, directory });
    const { manifests } = render('cluster', { ...ages, existingClaim: 'archives' });
    const replicas = only(manifests, 'StatefulSet');
    t.strictSame(optionsOf(replicas).modules.auditRetention, {
      ...inMs,
      directory: '/halos/archive',
    });
    const { containers, volumes } = replicas.spec.template.spec;
    const { name } = containers[0].volumeMounts.find((one: any) => /archive$/.test(one.mountPath));
    const volume = volumes.find((one: any) => one.name === name);
    t.strictSame(volume.persistentVolumeClaim, { claimName: 'archives' });
    throwsWith(t, () => render('cluster', ages), { message: /PVC that all replicas mount/ });
    throwsWith(t, () => render('files', { deleteAfter: '2d' }), {
      message: /requires archiveAfter/,
    });
  });

  t.test('a single server stays reachable while a full disk makes it unready', async (t) => {
    const published = ['files', 'cluster'].map((example) => {
      const { manifests } = charts.render(join(CHART, `ci/${example}-values.yaml`));
      return manifests.find(({ kind }) => kind === 'Service')?.spec.publishNotReadyAddresses;
    });
    t.strictSame(published, [true, undefined]);
  });

  t.test('several replicas get a disruption budget, and a single one does not', async (t) => {
    const budgets = ['files', 'cluster', 'shadow', 'shadow-cluster'].map((example) => {
      const { manifests } = charts.render(join(CHART, `ci/${example}-values.yaml`));
      const found = manifests.filter(({ kind }) => kind === 'PodDisruptionBudget');
      return found.map(({ spec }) => spec.maxUnavailable);
    });
    t.strictSame(budgets, [[], [1], [], [1]]);
  });

  t.test('only the readiness probe depends on the database', async (t) => {
    const { manifests } = charts.render(join(CHART, 'ci/cluster-values.yaml'));
    const [server] = only(manifests, 'StatefulSet').spec.template.spec.containers;
    const probes = [server.startupProbe, server.livenessProbe, server.readinessProbe];
    t.strictSame(
      probes.map(({ httpGet }) => httpGet.path),
      ['/healthz', '/healthz', '/readyz'],
    );
  });

  t.test('the programs accept the options that the chart passes', async (t) => {
    const expectations: ReadonlyArray<readonly [string, string, object]> = [
      ['files', 'StatefulSet', { backend: { kind: 'file' }, frontThreads: 1, actorThreads: 2 }],
      ['cluster', 'StatefulSet', { backend: { kind: 'postgres' }, policyDir: '/halos/policy' }],
      ['shadow', 'Deployment', { follows: { url: 'http://halos:8080' } }],
      ['shadow-cluster', 'Deployment', { follows: { url: 'https://halo.example.com' } }],
    ];
    for (const [name, kind, expected] of expectations) {
      const { manifests } = charts.render(join(CHART, `ci/${name}-values.yaml`));
      const options = optionsOf(only(manifests, kind));
      matches(t, options, expected, name);
      const { spec } = only(manifests, kind).spec.template;
      const { command } = spec.containers[0].lifecycle.preStop.exec;
      const seconds = Number(command[1]) + options.shutdownGraceMs / 1_000;
      t.equal(spec.terminationGracePeriodSeconds, seconds + 10, 'the grace period covers shutdown');
    }
  });
}

function testMigrations(charts: ChartRenderer): void {
  t.test('the server reads the checkout of the git-sync sidecar', async (t) => {
    const example = join(CHART, 'ci/git-sync-values.yaml');
    const { manifests } = charts.render(example);
    const pod = manifests.find(({ kind }) => kind === 'StatefulSet')?.spec.template.spec;
    const [sidecar] = pod.initContainers;
    const [server] = pod.containers;
    matches(t, sidecar, { restartPolicy: 'Always', securityContext: server.securityContext });
    for (const arg of ['--root=/halos/policy', '--link=current', '--period=30s'])
      t.ok(sidecar.args.includes(arg), arg);
    t.ok(server.args.includes('--policy-dir=/halos/policy/current/policy'));
    for (const { volumeMounts } of [sidecar, server]) {
      const mount = volumeMounts.find(({ name }: { name: string }) => name === 'policy');
      t.equal(mount.mountPath, '/halos/policy');
    }
    throwsWith(
      t,
      () => charts.render(example, { server: { policy: { existingConfigMap: 'p' } } }),
      {
        message: /gitSync cannot be combined/,
      },
    );
  });

  t.test('the migration Job has the servers’ scheduling settings', async (t) => {
    const podAnnotations = { 'linkerd.io/inject': 'disabled' };
    const server = { ...EXTRAS, database: { migrateJob: { podAnnotations } } };
    const given = {
      server,
      commonLabels: { team: 'agents' },
      imagePullSecrets: [{ name: 'ours' }],
    };
    const { manifests } = charts.render(join(CHART, 'ci/cluster-values.yaml'), given);
    const pod = only(manifests, 'Job').spec.template;
    matches(t, pod.metadata, { labels: given.commonLabels, annotations: podAnnotations });
    // These fields apply only to the servers' pods.
    const own = [
      'serviceAccountName',
      'terminationGracePeriodSeconds',
      'topologySpreadConstraints',
    ];
    const servers = only(manifests, 'StatefulSet').spec.template.spec;
    const fields = Object.keys(servers).filter(
      (name) => ![...own, 'initContainers'].includes(name),
    );
    t.strictSame(Object.keys(pod.spec).sort(), [...fields, 'restartPolicy'].sort());
    const { containers, volumes, restartPolicy, ...place } = pod.spec;
    matches(t, servers, place);
    t.strictSame(faultsOf([only(manifests, 'Job')]), []);
  });

  t.test('a migration connects like the servers, without their pod affinity', async (t) => {
    const { extraEnv, extraEnvFrom, extraVolumes, extraVolumeMounts, podLabels } = EXTRAS;
    const sidecar = { name: 'tunnel', image: 'tunnel', restartPolicy: 'Always' };
    const own = { extraEnv, extraEnvFrom, extraVolumes, extraVolumeMounts, podLabels };
    const extraEgress = [{ ports: [{ port: 443 }] }];
    const { manifests } = charts.render(join(CHART, 'ci/cluster-values.yaml'), {
      serviceAccount: { create: false, name: 'cloud-sql' },
      networkPolicy: { extraEgress },
      server: {
        affinity: { nodeAffinity: {}, podAntiAffinity: {}, podAffinity: {} },
        extraArgs: ['--public-url=https://halo.example.com', '--database-insecure-tls'],
        database: { migrateJob: { ...own, extraInitContainers: [sidecar] } },
      },
    });
    const { metadata, spec } = only(manifests, 'Job').spec.template;
    const [{ args, env, envFrom, volumeMounts }] = spec.containers;
    matches(t, metadata.labels, podLabels);
    t.strictSame(
      [spec.affinity, spec.serviceAccountName, spec.initContainers],
      [{ nodeAffinity: {} }, 'cloud-sql', [sidecar]],
    );
    t.strictSame(
      [args.slice(2), env, envFrom],
      [['--database-insecure-tls'], extraEnv, extraEnvFrom],
    );
    t.strictSame(
      [spec.volumes.slice(-1), volumeMounts.slice(-1)],
      [extraVolumes, extraVolumeMounts],
    );
    const policy = manifests.find(
      ({ kind, metadata }) => kind === 'NetworkPolicy' && metadata.name === 'halos-migrate',
    );
    t.strictSame(policy?.spec.egress.slice(-1), extraEgress);
  });
}

function testLabels(charts: ChartRenderer): void {
  t.test('a label or annotation set by several values appears once', async (t) => {
    const version = 'app.kubernetes.io/version';
    const main = 'kubectl.kubernetes.io/default-container';
    const keep = 'helm.sh/resource-policy';
    const { manifests } = charts.render(join(CHART, 'ci/files-values.yaml'), {
      commonLabels: { team: 'agents', [version]: 'ours', 'app.kubernetes.io/name': 'ours' },
      serviceMonitor: { enabled: true, labels: { team: 'monitoring' } },
      server: {
        podLabels: { team: 'platform' },
        podAnnotations: { [main]: 'git-sync' },
        persistence: { annotations: { [keep]: 'delete' } },
      },
    });
    const { metadata, spec } = only(manifests, 'StatefulSet');
    matches(t, metadata['labels'], { team: 'agents', [version]: 'ours' });
    matches(t, spec.template.metadata, {
      labels: { team: 'platform' },
      annotations: { [main]: 'git-sync' },
    });
    matches(t, spec.template.metadata.labels, spec.selector.matchLabels, 'required by Kubernetes');
    t.equal(only(manifests, 'ServiceMonitor').metadata['labels'].team, 'monitoring');
    t.equal(only(manifests, 'PersistentVolumeClaim').metadata['annotations'][keep], 'delete');
  });
}

function testUpgrades(charts: ChartRenderer): void {
  /** The immutable fields of a StatefulSet. Changing one fails the upgrade. */
  const immutableFields = (manifests: readonly Manifest[]): object => {
    const { metadata, spec } = only(manifests, 'StatefulSet');
    const { replicas, template, updateStrategy, ...rest } = spec;
    return { name: metadata.name, ...rest };
  };

  t.test('an upgrade from files to a cluster keeps the data', async (t: Test) => {
    const before = charts.render(join(CHART, 'ci/files-values.yaml')).manifests;
    const cluster = join(CHART, 'ci/cluster-values.yaml');
    const between = charts.render(cluster, { server: { replicas: 0 } });
    const after = charts.render(cluster).manifests;
    t.strictSame(immutableFields(between.manifests), immutableFields(before));
    t.strictSame(immutableFields(after), immutableFields(before));
    t.notMatch(JSON.stringify(immutableFields(before)), parse(chartFile('Chart.yaml')).version);
    t.equal(only(between.manifests, 'StatefulSet').spec.replicas, 0);
    t.match(between.notes, /run the import/);
    const kept = only(before, 'PersistentVolumeClaim').metadata['annotations'];
    t.equal(kept['helm.sh/resource-policy'], 'keep');
    const job = only(between.manifests, 'Job');
    matches(t, job.metadata['annotations'], { 'helm.sh/hook': 'pre-install,pre-upgrade' });
    t.notOk(job.spec.template.spec.serviceAccountName, 'runs before the account exists');
  });

  t.test('the documented cluster takes over the documented claims', async (t) => {
    const [values = '', text = ''] = pageBlocks();
    const cluster = charts.render(parse(values)).manifests;
    const [job] = manifestsIn(text);
    t.strictSame(faultsOf([...cluster.filter(isTyped), job!]), []);
    const { containers, volumes } = job!.spec.template.spec;
    const claims = volumes.flatMap((volume: any) => volume.persistentVolumeClaim?.claimName ?? []);
    const before = charts.render(join(CHART, 'ci/files-values.yaml')).manifests;
    const { metadata, spec } = only(before, 'StatefulSet');
    const replicas = `${spec.volumeClaimTemplates[0].metadata.name}-${metadata.name}-0`;
    t.strictSame(claims, [only(before, 'PersistentVolumeClaim').metadata.name, replicas]);
    const mounts = (pod: any): object =>
      Object.fromEntries(
        pod.containers[0].volumeMounts.map(({ name, mountPath }: any) => [name, mountPath]),
      );
    matches(t, mounts({ containers }), mounts(spec.template.spec));
    const { backend, signingKeyFile, checkpointFile } = optionsOf(only(before, 'StatefulSet'));
    const { dataDir } = backend;
    matches(t, optionsOf(job!), { dataDir, signingKeyFile, checkpointFile, retire: true });
  });
}
