/** Decisions during one hanging delivery, which times out after 15 s. */
import t from 'tap';
import { eventually, type HaloServer } from '../../fixtures/programs/halo-server.js';
import { act } from './fixtures/chained-acts.js';
import { openSite } from './fixtures/forwarding-site.js';

const REQUEST = {
  principal: { type: 'Agent', id: 'writer' },
  action: 'read',
  resource: { type: 'Document', id: 'plan' },
};

t.test('hashicorp/vault#5361: decisions do not wait for a sink that never responds', async (t) => {
  const { servers, receiver } = await openSite(t);
  const [first] = servers as [HaloServer];
  receiver.responseMode = 'swallow';
  await act(first, 1);
  await eventually(() => receiver.inFlight === 1, 30_000, 'a hanging delivery');
  const { token } = await first.createGateway('edge');
  const before = [1, receiver.calls.length];
  for (let index = 0; index < 50; index += 1) {
    const server = servers[index % 2]!;
    const response = await server.call('POST', '/api/v1/decisions', { token, body: REQUEST });
    t.equal(response.status, 200, response.text);
    t.strictSame([receiver.inFlight, receiver.calls.length], before, 'the delivery still hangs');
  }
});
