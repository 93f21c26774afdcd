/** The chart's server as a static pod, which a kubelet runs without a cluster. */
import { join } from 'node:path';
import type { Test } from 'tap';
import { matches } from '#test/fixtures/match.js';
import { CHART, openChartRenderer } from '../fixtures/chart.js';
import type { Machine } from './machine.js';

const PODS = 'curl -fsS http://127.0.0.1:10255/pods';
const KUBELET_SETTINGS = {
  apiVersion: 'kubelet.config.k8s.io/v1beta1',
  kind: 'KubeletConfiguration',
  staticPodPath: '/etc/kubernetes/pods',
  address: '127.0.0.1',
  readOnlyPort: 10_255,
  // The rest needs an API server.
  enableServer: false,
  authentication: { webhook: { enabled: false } },
  authorization: { mode: 'AlwaysAllow' },
};

/** Without a cluster, there are no claims, service accounts, pod networks or cluster DNS. */
function staticPod(): object {
  const renderer = openChartRenderer();
  const image = { repository: 'halos', tag: 'latest', pullPolicy: 'Never' };
  const { manifests } = renderer.render(join(CHART, 'ci/files-values.yaml'), { image });
  renderer.close();
  const { serviceAccountName: _, ...spec } = manifests.find(({ kind }) => kind === 'StatefulSet')!
    .spec.template.spec;
  const volumes = spec.containers[0].volumeMounts.map(({ name }: any) => ({ name, emptyDir: {} }));
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'halos' },
    spec: { ...spec, volumes, hostNetwork: true, dnsPolicy: 'Default' },
  };
}

/** Needs the image `halos` in the machine's Docker. */
export async function checkChartPod(t: Test, machine: Machine): Promise<void> {
  await machine.run(`docker commit --change 'CMD ["sleep", "infinity"]' \
      $(docker create node:26-trixie-slim sleep) pause:1
    docker save halos pause:1 | ctr --namespace k8s.io images import -
    systemctl stop docker.socket docker
    printf '%s\\n' 'version = 2' '[plugins."io.containerd.grpc.v1.cri"]' \
      'sandbox_image = "docker.io/library/pause:1"' > /etc/containerd/config.toml
    systemctl restart containerd
    mkdir -p ${KUBELET_SETTINGS.staticPodPath} && cd /etc/kubernetes
    echo '${JSON.stringify(staticPod())}' > pods/halos.json
    echo '${JSON.stringify(KUBELET_SETTINGS)}' > kubelet.json
    # The kubelet rejects a loopback address, so it gets that of Docker's bridge.
    systemd-run --unit kubelet kubelet --config $PWD/kubelet.json \
      --node-ip $(hostname -I | cut -d' ' -f1)`);

  const readyAfter = async (restarts: number) => {
    const pods = await machine.until(`${PODS} | grep '"ready":true,"restartCount":${restarts}'`);
    const [status] = JSON.parse(pods).items[0].status.containerStatuses;
    return { status, id: status.containerID.replace('containerd://', '') };
  };
  const tasks = 'ctr --namespace k8s.io tasks';
  const halo = (id: string, words: string) =>
    machine.run(`${tasks} exec --exec-id $$ ${id} halo ${words}`);

  const first = await readyAfter(0);
  await halo(first.id, 'kill agent runaway --reason drill --yes');
  await machine.run(`${tasks} kill --signal TERM ${first.id}`);
  const second = await readyAfter(1);
  matches(t, second.status, { lastState: { terminated: { exitCode: 0 } } });
  matches(t, await halo(second.id, 'kill list'), /runaway/);
}
