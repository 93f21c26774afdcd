import t from 'tap';
import { startHaloCluster } from '../fixtures/programs/halo-cluster.js';
import { eventually, type HaloServer, pause } from '../fixtures/programs/halo-server.js';

t.test('a paused and resumed replica does not authenticate from stale state', async (t) => {
  const halo = await startHaloCluster(2);
  t.teardown(() => halo.stop());
  const [a, b] = halo.servers as [HaloServer, HaloServer];
  for (let round = 0; round < 5; round += 1) {
    const device = await a.enroll();
    let continued = false;
    let isRunning = true;
    const late = new Set<string>();
    const client = async (): Promise<void> => {
      while (isRunning) {
        const code = await b.authenticate(device.credential);
        if (continued) late.add(code);
      }
    };
    const clients = Array.from({ length: 64 }, client);
    await pause(200 + round);
    b.signal('SIGSTOP');
    await a.admin('POST', `/api/v1/devices/${device.id}/revoke`, { reason: 'lost' });
    await pause(1_200);
    // Responses that arrive from now on were sent after the process resumed.
    continued = true;
    b.signal('SIGCONT');
    await eventually(() => late.has('device_revoked'), 10_000);
    isRunning = false;
    await Promise.all(clients);
    t.notOk(late.has('in'), `round ${round}: ${[...late].join(', ')}`);
  }
});
