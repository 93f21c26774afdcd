/**
 * The chart on a real API server, in a namespace with a quota and the restricted Pod Security
 * level. The cluster has no controllers, so the test submits each workload's pod itself.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import t from 'tap';
import { requirePrograms } from '../fixtures/installed.js';
import { matches } from '../fixtures/match.js';
import { Child } from '../fixtures/programs/child.js';
import { pause } from '../fixtures/programs/halo-server.js';
import { type Kubernetes, startKubernetes } from '../fixtures/programs/kubernetes.js';
import { CHART, type Manifest, manifestsIn, openChartRenderer, ROOT } from './fixtures/chart.js';

/** Only digits, which YAML reads as a number unless it is quoted. */
const NAMESPACE = '12345';
const CORE = `/api/v1/namespaces/${NAMESPACE}`;
const JOBS = `/apis/batch/v1/namespaces/${NAMESPACE}/jobs`;
const APPS = `/apis/apps/v1/namespaces/${NAMESPACE}`;
const example = (name: string): string => join(CHART, 'ci', name);

async function prepareNamespace({ call }: Kubernetes): Promise<void> {
  const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
  await call('/api/v1/namespaces', { metadata: { name: NAMESPACE, labels } });
  await call(`${CORE}/serviceaccounts`, { metadata: { name: 'default' } });
  const hard = { 'requests.cpu': '8', 'requests.memory': '16Gi', 'limits.memory': '32Gi' };
  const quota = await call(`${CORE}/resourcequotas`, {
    metadata: { name: 'quota' },
    spec: { hard },
  });
  const used = Object.fromEntries(Object.keys(hard).map((name) => [name, '0']));
  await call(`${CORE}/resourcequotas/quota/status`, { ...quota, status: { hard, used } }, 'PUT');
}

/** 'admitted', or the API server's reason. */
async function admit(
  { call }: Kubernetes,
  workload: Pick<Manifest, 'metadata'> & { spec?: any },
): Promise<string> {
  const { template = workload, volumeClaimTemplates = [] } = workload.spec;
  const claims = volumeClaimTemplates.map(({ metadata: { name } }: Manifest) => ({
    name,
    persistentVolumeClaim: { claimName: name },
  }));
  const spec = { ...template.spec, volumes: [...(template.spec.volumes ?? []), ...claims] };
  const pod = { metadata: { ...template.metadata, name: 'pod', namespace: NAMESPACE }, spec };
  const result = await call(`${CORE}/pods?dryRun=All&fieldValidation=Strict`, pod);
  return result.kind === 'Pod' ? 'admitted' : result.message;
}

/** Runs Helm, and completes each migration Job whose pod is admitted. Resolves with their names. */
async function helm(cluster: Kubernetes, ...args: string[]): Promise<string[]> {
  const { call, kubeconfig } = cluster;
  const env = { PATH: process.env['PATH'], HOME: dirname(kubeconfig), KUBECONFIG: kubeconfig };
  const running = new Child('helm', [...args, `--namespace=${NAMESPACE}`, '--timeout=120s'], {
    env,
  });
  const completed: string[] = [];
  while (!running.exited) {
    for (const job of (await call(JOBS)).items) {
      if (job.status.succeeded === 1) continue;
      const verdict = await admit(cluster, job);
      if (verdict !== 'admitted') {
        await running.stop();
        throw new Error(verdict);
      }
      const now = new Date().toISOString();
      const conditions = ['SuccessCriteriaMet', 'Complete'].map((type) => ({
        type,
        status: 'True',
      }));
      const status = { succeeded: 1, startTime: now, completionTime: now, conditions };
      const updated = await call(`${JOBS}/${job.metadata.name}/status`, { ...job, status }, 'PUT');
      if (updated.kind === 'Job') completed.push(job.metadata.name);
    }
    await pause(100);
  }
  const { code } = await running.ended();
  if (code !== 0) throw new Error(`helm ${args.join(' ')} failed:\n${running.output}`);
  return completed;
}

/** The replica count of each workload whose pod is admitted, or else the reason. */
async function workloads(cluster: Kubernetes): Promise<Record<string, unknown>> {
  const found: Record<string, unknown> = {};
  for (const kind of ['statefulsets', 'deployments']) {
    for (const workload of (await cluster.call(`${APPS}/${kind}`)).items) {
      const verdict = await admit(cluster, workload);
      found[workload.metadata.name] = verdict === 'admitted' ? workload.spec.replicas : verdict;
    }
  }
  return found;
}

/** Every YAML block in the docs that defines a pod, directly or through a template. */
function documentedWorkloads(): Manifest[] {
  const docs = join(ROOT, 'docs');
  const pages = readdirSync(docs, { recursive: true, encoding: 'utf8' }).filter((name) =>
    name.endsWith('.md'),
  );
  return pages
    .flatMap((page) => [
      ...readFileSync(join(docs, page), 'utf8').matchAll(/^( *)```yaml\n([\s\S]*?)^ *```/gm),
    ])
    .map(([, indent = '', text = '']) => text.replace(new RegExp(`^${indent}`, 'gm'), ''))
    .filter((text) => /^\s*containers:/m.test(text))
    .flatMap(manifestsIn)
    .filter(
      ({ kind }) => kind === undefined || /^(Pod|Job|Deployment|StatefulSet|DaemonSet)$/.test(kind),
    );
}

if (requirePrograms(t, 'helm', 'etcd', 'kube-apiserver')) {
  const cluster = await startKubernetes(t);
  await prepareNamespace(cluster);
  // The Prometheus Operator's types are not installed.
  const overrides = join(dirname(cluster.kubeconfig), 'overrides.yaml');
  writeFileSync(overrides, 'serviceMonitor: {enabled: false}\n');
  const deploy = (release: string, values: string): Promise<string[]> =>
    helm(cluster, 'upgrade', '--install', release, CHART, '-f', example(values), '-f', overrides);

  t.test('the namespace rejects pods that are privileged or outside the quota', async (t) => {
    const plain = {
      metadata: { name: 'plain' },
      spec: { containers: [{ name: 'a', image: 'a' }] },
    };
    t.match(await admit(cluster, plain), /violates PodSecurity "restricted/);
    const securityContext = {
      runAsNonRoot: true,
      seccompProfile: { type: 'RuntimeDefault' },
      allowPrivilegeEscalation: false,
      capabilities: { drop: ['ALL'] },
    };
    const unbounded = {
      ...plain,
      spec: { containers: [{ name: 'a', image: 'a', securityContext }] },
    };
    t.match(await admit(cluster, unbounded), /failed quota/);
  });

  t.test('a release is installed on files, upgraded to a cluster and rolled back', async (t) => {
    t.strictSame(await deploy('halos', 'files-values.yaml'), []);
    t.strictSame(await workloads(cluster), { halos: 1 });
    t.strictSame(await deploy('halos', 'cluster-values.yaml'), ['halos-migrate']);
    t.strictSame(await workloads(cluster), { halos: 3 });
    await helm(cluster, 'rollback', 'halos');
    t.strictSame(await workloads(cluster), { halos: 1 });
  });

  t.test('shadow workers move to a database and back', async (t) => {
    const strategy = async () =>
      (await cluster.call(`${APPS}/deployments/halos-shadow`)).spec.strategy.type;
    await deploy('halos', 'shadow-values.yaml');
    await deploy('halos', 'shadow-cluster-values.yaml');
    t.equal(await strategy(), 'RollingUpdate');
    await helm(cluster, 'rollback', 'halos');
    t.equal(await strategy(), 'Recreate');
    matches(t, await workloads(cluster), { 'halos-shadow': 1 });
  });

  t.test('every pod in the examples and in the docs is admitted', async (t) => {
    const charts = openChartRenderer();
    t.teardown(() => charts.close());
    const examples = readdirSync(join(CHART, 'ci')).filter((name) => name.endsWith('-values.yaml'));
    const rendered = examples.flatMap((name) => charts.render(example(name)).manifests);
    const documented = documentedWorkloads();
    t.ok(documented.length > 0, `${documented.length} workloads in the docs`);
    for (const workload of [...rendered.filter(({ spec }) => spec?.template), ...documented]) {
      const name = (workload.spec.template ?? workload).spec.serviceAccountName;
      if (name !== undefined) await cluster.call(`${CORE}/serviceaccounts`, { metadata: { name } });
      t.equal(
        await admit(cluster, workload),
        'admitted',
        `${workload.kind} ${workload.metadata?.name}`,
      );
    }
  });
}
