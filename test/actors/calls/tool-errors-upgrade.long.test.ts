/** Records of failed tool calls, with release 1.3 on the same database. */
import t from 'tap';
import { RELEASE_1_3, testWithRelease } from '../../apps/server/fixtures/released-build.js';
import { matches } from '../../fixtures/match.js';
import { startReplicas } from '../../fixtures/programs/halo-cluster.js';
import { HaloServer } from '../../fixtures/programs/halo-server.js';

testWithRelease(t, RELEASE_1_3, 'release 1.3 lists them, and loses none', async (t, released) => {
  const { installation, servers, storage, stop } = await startReplicas(1);
  t.teardown(stop);
  const next = servers[0]!;
  const old = await HaloServer.start(installation, storage(), [], released);
  servers.push(old);
  const { token } = (await next.admin('POST', '/api/v1/gateways', { name: 'test' })).json;
  const call = { requestId: 'req_1', kind: 'tool', outcome: 'ok' };
  const records = [{ at: new Date().toISOString(), toolError: true, ...call }];
  const body = { batchId: 'one', hasToolErrors: true, records };
  const send = (to: HaloServer) => to.call('POST', '/api/v1/calls', { token, body });
  t.equal((await send(old)).status, 422, 'so a gateway repeats the batch without the field');
  t.strictSame((await send(next)).json, { applied: true, refused: 0 });
  matches(t, (await old.admin('GET', '/api/v1/calls')).json.items, [call]);
  matches(t, (await next.admin('GET', '/api/v1/calls')).json.items, [{ toolError: true }]);
});
