/**
 * A company's setup as the chart's pods, with two servers and two gateways. The ingress controller
 * and the servers' Service are simulated from the rendered objects.
 */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { createServer } from 'node:https';
import { type AddressInfo, connect, createServer as createTcpServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import type { Test } from 'tap';
import { type HaloServer, pause } from '../../fixtures/programs/halo-server.js';
import { type Manifest, openChartRenderer } from '../fixtures/chart.js';
import { type Objects, objectsIn, Pods } from '../fixtures/pods.js';
import type { Company } from './company.js';

export class Cluster {
  private readonly pods = new Pods();
  /** The ready pods of each Service, by name. */
  private readonly endpoints = new Map<string, Map<string, HaloServer>>();
  private readonly turns = new Map<string, number>();
  private manifests: readonly Manifest[] = [];

  private constructor(private readonly objects: Objects) {}

  /** Follows "Move a setup to the chart" of docs/operations/kubernetes.md. */
  static async deploy(t: Test, company: Company): Promise<Cluster> {
    const { setup } = company;
    await company.moveToPostgres(t);
    const cluster = new Cluster(objectsIn(await setup.must('halo', 'chart', 'objects')));
    t.teardown(() => cluster.pods.close());
    const values = join(setup.home, 'setup.yaml');
    writeFileSync(values, await setup.must('halo', 'chart', 'values'));
    const charts = openChartRenderer();
    t.teardown(() => charts.close());
    cluster.manifests = charts.render(values, {
      image: { repository: 'registry.example.com/halos' },
      server: { replicas: 2, trustedProxies: ['127.0.0.1/32'] },
      gateway: { serverUrl: await cluster.startService(t, 'halos') },
    }).manifests;
    const { code, err } = cluster.pods.run(cluster.all('Job')[0]!, cluster.objects);
    if (code !== 0) throw new Error(err);
    // A gateway is not ready before a server is, so its deadline would include the servers' start.
    for (const name of ['halos', 'halos-gateway']) {
      const set = cluster.all('StatefulSet').find(({ metadata }) => metadata.name === name)!;
      await Promise.all(podsOf(set).map((pod) => cluster.start(set, pod)));
    }
    await cluster.startIngress(t, company);
    return cluster;
  }

  /**
   * As `kubectl rollout restart` of both sets. Returns how each old pod ended: its exit code, or
   * the signal that ended it at the end of its grace period.
   */
  async replacePods(): Promise<unknown[]> {
    const ends = await Promise.all(
      this.all('StatefulSet').map(async (set) => {
        const exits = [];
        for (const pod of podsOf(set).reverse()) {
          exits.push(await this.terminate(set, pod));
          await this.start(set, pod);
        }
        return exits;
      }),
    );
    return ends.flat();
  }

  private async start(set: Manifest, pod: string): Promise<void> {
    const program = await this.pods.start(set, pod, this.objects);
    const { name } = set.metadata;
    this.endpoints.set(name, (this.endpoints.get(name) ?? new Map()).set(pod, program));
  }

  private async terminate(set: Manifest, pod: string): Promise<unknown> {
    const { terminationGracePeriodSeconds, containers } = set['spec'].template.spec;
    const ready = this.endpoints.get(set.metadata.name)!;
    const program = ready.get(pod)!;
    ready.delete(pod);
    const preStopMs = Number(containers[0].lifecycle.preStop.exec.command[1]) * 1000;
    await pause(preStopMs);
    return program.stop('SIGTERM', terminationGracePeriodSeconds * 1000 - preStopMs);
  }

  private all(kind: string): Manifest[] {
    return this.manifests.filter((one) => one.kind === kind);
  }

  private nextEndpoint(service: string): URL | undefined {
    const ready = [...(this.endpoints.get(service)?.values() ?? [])];
    const turn = this.turns.get(service) ?? 0;
    this.turns.set(service, turn + 1);
    const program = ready[turn % ready.length];
    return program && new URL(program.url);
  }

  /** Like kube-proxy, it chooses a pod for each connection. Returns its URL. */
  private async startService(t: Test, service: string): Promise<string> {
    const server = createTcpServer((client) => {
      const endpoint = this.nextEndpoint(service);
      if (endpoint === undefined) client.destroy();
      else pipeline(client, connect(Number(endpoint.port), endpoint.hostname), client, () => {});
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    t.teardown(() => void server.close());
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  /** It chooses the longest matching prefix, and a pod for each request. It retries nothing. */
  private async startIngress(t: Test, { certificate, port }: Company): Promise<void> {
    const routes = this.all('Ingress')
      .flatMap((ingress) => ingress['spec'].rules)
      .filter(({ host }) => host === 'localhost')
      .flatMap(({ http }) => http.paths)
      .sort((one, other) => other.path.length - one.path.length);
    const tls = { cert: certificate.certificate, key: certificate.key };
    const server = createServer(tls, (incoming, response) => {
      const { url: path = '', method } = incoming;
      const segments = `${path.split('?')[0]}/`;
      const route = routes.find((one) => segments.startsWith(one.path.replace(/\/?$/, '/')));
      const headers = { ...incoming.headers, 'x-forwarded-for': '127.0.0.1' };
      const options = { path, method, headers, agent: false };
      const forwarded = request(this.nextEndpoint(route.backend.service.name)!, options, (reply) =>
        pipeline(reply, response.writeHead(reply.statusCode!, reply.headers), () => {}),
      );
      incoming.pipe(forwarded.on('error', () => response.destroy()));
    });
    await once(server.listen(port, '127.0.0.1'), 'listening');
    t.teardown(() => server.close().closeAllConnections());
  }
}

function podsOf({ metadata, spec }: Manifest): string[] {
  return Array.from({ length: spec.replicas }, (_, index) => `${metadata.name}-${index}`);
}
