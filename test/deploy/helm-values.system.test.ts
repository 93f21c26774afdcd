/** Values and clusters that a chart tends to mishandle: overrides, odd names and old versions. */
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { LIMITS } from '#apps/gateway/limits.js';
import { requirePrograms } from '../fixtures/installed.js';
import { matches, throwsWith } from '../fixtures/match.js';
import {
  CHART,
  chartFile,
  helm,
  type Manifest,
  manifestsIn,
  openChartRenderer,
} from './fixtures/chart.js';
import { faultsOf } from './fixtures/manifest-types.js';

const example = (name: string): string => join(CHART, `ci/${name}-values.yaml`);
const find = (manifests: readonly Manifest[], kind: string, name: string): any =>
  manifests.find((each) => each.kind === kind && each.metadata.name === name);
const podOf = (workload: any) => workload.spec.template.spec;
const template = (release: string, values: string, ...flags: string[]): Manifest[] =>
  manifestsIn(helm('template', release, CHART, `--values=${example(values)}`, ...flags));

if (requirePrograms(t, 'helm')) {
  const charts = openChartRenderer();
  t.teardown(() => charts.close());

  // Rendering throws on a duplicate key, as Flux and Kustomize do.
  t.test('extra fields and variables replace the chart’s own without duplicates', async (t) => {
    const extraEnv = [{ name: 'HALO_TOKEN_FILE', value: '/halos/secrets/cli' }];
    const extraPodSpec = { automountServiceAccountToken: true, terminationGracePeriodSeconds: 99 };
    const { manifests } = charts.render(example('cluster'), {
      server: { extraEnv, extraPodSpec, service: { extraSpec: { type: 'NodePort' } } },
    });
    const pod = podOf(find(manifests, 'StatefulSet', 'halos'));
    matches(t, pod, extraPodSpec);
    matches(t, podOf(find(manifests, 'Job', 'halos-migrate')), extraPodSpec);
    t.strictSame(pod.containers[0].env, extraEnv);
    t.equal(find(manifests, 'Service', 'halos').spec.type, 'NodePort');
  });

  t.test('only the gateway gets the service account with a cloud role', async (t) => {
    const annotations = { 'eks.amazonaws.com/role-arn': 'arn:aws:iam::1:role/models' };
    const accountsWith = (serviceAccount: object) => {
      const { manifests } = charts.render(example('gateway'), { gateway: { serviceAccount } });
      const accounts = manifests.filter(({ kind }) => kind === 'ServiceAccount');
      const pods = manifests.filter(({ kind }) => /^(StatefulSet|Deployment)$/.test(kind));
      return {
        created: Object.fromEntries(
          accounts.map(({ metadata }: any) => [metadata.name, metadata.annotations ?? {}]),
        ),
        used: pods.map((one) => podOf(one).serviceAccountName).sort(),
      };
    };
    t.strictSame(accountsWith({ create: true, annotations }), {
      created: { halos: {}, 'halos-gateway': annotations },
      used: ['halos', 'halos-gateway'],
    });
    t.strictSame(accountsWith({ name: 'own' }), { created: { halos: {} }, used: ['halos', 'own'] });
    t.strictSame(accountsWith({}), { created: { halos: {} }, used: ['halos', 'halos'] });
  });

  t.test('the migration inherits insecure TLS from a variable', async (t) => {
    const insecure = { name: 'HALO_DATABASE_INSECURE_TLS', value: 'true' };
    const variablesWith = (extraEnv: object[]) => {
      const { manifests } = charts.render(example('cluster'), {
        server: {
          extraEnv: [{ name: 'HALO_LEASE_TTL', value: '10s' }, insecure],
          database: { migrateJob: { extraEnv } },
        },
      });
      return podOf(find(manifests, 'Job', 'halos-migrate')).containers[0].env;
    };
    t.strictSame(variablesWith([]), [insecure]);
    const own = [{ ...insecure, value: 'false' }];
    t.strictSame(variablesWith(own), own);
  });

  t.test('names and addresses stay strings', async (t) => {
    const { manifests } = charts.render(example('cluster'), {
      fullnameOverride: 'true',
      server: { trustedProxies: ['fd00::'], listenAddress: '::' },
    });
    const names = manifests.map(({ metadata }) => typeof metadata.name);
    t.strictSame([...new Set(names)], ['string']);
    t.strictSame(faultsOf(manifests.filter(({ kind }) => kind !== 'ServiceMonitor')), []);
    const { args } = podOf(find(manifests, 'StatefulSet', 'true')).containers[0];
    t.ok(args.includes('--trusted-proxies=fd00::') && args.includes('--listen=[::]:8080'), args);
  });

  t.test('a name that a Service cannot have is rejected before anything is created', async (t) => {
    for (const release of ['1st', 'eu.prod']) {
      throwsWith(t, () => template(release, 'files'), { message: /set fullnameOverride/ });
    }
    t.ok(find(template('1st', 'files', '--set=fullnameOverride=first'), 'Service', 'first'));
  });

  t.test('build metadata in the version makes a valid label and image tag', async (t) => {
    const chart = join(t.testdir(), 'halos');
    cpSync(CHART, chart, { recursive: true });
    const metadata = chartFile('Chart.yaml').replace(/^appVersion: .*/m, 'appVersion: 1.2.3+abc');
    writeFileSync(join(chart, 'Chart.yaml'), metadata);
    const manifests = manifestsIn(helm('template', 'halos', chart, `--values=${example('files')}`));
    const servers = find(manifests, 'StatefulSet', 'halos');
    t.equal(servers.metadata.labels['app.kubernetes.io/version'], '1.2.3_abc');
    t.match(podOf(servers).containers[0].image, /:1\.2\.3_abc$/);
  });

  t.test('older clusters get only the fields that they know', async (t) => {
    const policyOn = (version: string) =>
      find(
        template('halos', 'cluster', `--kube-version=${version}`),
        'PodDisruptionBudget',
        'halos',
      ).spec.unhealthyPodEvictionPolicy;
    t.strictSame([policyOn('1.25.16'), policyOn('1.27.0-gke.1')], [undefined, 'AlwaysAllow']);
    throwsWith(t, () => template('halos', 'git-sync', '--kube-version=1.28.9'), {
      message: /requires Kubernetes 1\.29/,
    });
  });

  t.test('the gateway’s ingress allows more silence than the gateway itself', async (t) => {
    const ingress = { enabled: true, hosts: [{ host: 'models.example.com' }] };
    const { manifests } = charts.render(example('gateway'), { gateway: { ingress } });
    const { annotations } = find(manifests, 'Ingress', 'halos-gateway').metadata;
    const seconds = Number(annotations['nginx.ingress.kubernetes.io/proxy-read-timeout']);
    t.ok(seconds * 1_000 > LIMITS.silenceMs);
  });

  t.test('the server’s ingress leaves the limit on a body’s size to the server', async (t) => {
    const ingress = { enabled: true, hosts: [{ host: 'halo.example.com' }] };
    const { manifests } = charts.render(example('gateway'), { server: { ingress } });
    const { annotations } = find(manifests, 'Ingress', 'halos').metadata;
    t.equal(annotations['nginx.ingress.kubernetes.io/proxy-body-size'], '0');
  });

  t.test('a path with a dot has a type that ingress-nginx admits', async (t) => {
    const paths = [{ path: '/mcp' }, { path: '/.well-known/oauth-protected-resource' }];
    const typesFor = (className: string) => {
      const ingress = { enabled: true, className, hosts: [{ host: 'halo.example.com', paths }] };
      const { manifests } = charts.render(example('gateway'), { gateway: { ingress } });
      const [rule] = find(manifests, 'Ingress', 'halos-gateway').spec.rules;
      return rule.http.paths.map(({ pathType }: any) => pathType);
    };
    t.strictSame(typesFor('nginx'), ['Prefix', 'ImplementationSpecific']);
    t.strictSame(typesFor('alb'), ['Prefix', 'Prefix'], 'others may match that type exactly');
  });

  t.test('the egress proxy is reachable inside the cluster only', async (t) => {
    const { manifests } = charts.render(example('gateway'), {
      gateway: { egress: { enabled: true }, service: { type: 'LoadBalancer' } },
    });
    const [{ args, ports }] = podOf(find(manifests, 'StatefulSet', 'halos-gateway')).containers;
    t.ok(args.includes('--egress-listen=0.0.0.0:8101'));
    t.strictSame(ports.at(-1), { name: 'egress', containerPort: 8101 });
    matches(t, find(manifests, 'Service', 'halos-gateway-egress').spec, {
      type: 'ClusterIP',
      ports: [{ port: 8101, targetPort: 'egress' }],
    });
    t.equal(find(manifests, 'Service', 'halos-gateway').spec.ports.length, 1);
    const [clients] = find(manifests, 'NetworkPolicy', 'halos-gateway').spec.ingress;
    t.strictSame(clients.ports, [{ port: 'http' }, { port: 'egress' }]);
  });
}
