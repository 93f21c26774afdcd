/** The releases client with units and variants that JavaScript callers pass. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import t from 'tap';
import { openReleases } from '#client/gateway.js';

t.test('a missing unit or release gets no share and throws nothing', async (t) => {
  const run = { run: 'run_1', kind: 'experiment', candidate: 'b', share: 0.999, metrics: [] };
  const force = [{ value: 'c', units: ['42'] }];
  const body = JSON.stringify({ items: [{ id: 'r', current: 'a', salt: 's', force, ...run }] });
  const observations: unknown[] = [];
  const server = createServer(async (request, response) => {
    const sent = await text(request);
    if (sent.includes('"worked"')) observations.push(JSON.parse(sent).worked.length);
    response.setHeader('content-type', 'application/json').end(body);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.teardown(() => void server.close().closeAllConnections());
  const problems: string[] = [];
  const releases = openReleases({
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    token: 'a-token',
    killList: { find: () => undefined },
    onProblem: (problem) => problems.push(problem),
  });
  t.teardown(() => releases.close());
  await releases.ready();
  const variant = (unit: unknown) => releases.variant('r', unit as string);
  for (const unit of [undefined, null, '', {}]) {
    t.strictSame(variant(unit), { release: 'r', value: 'a', reason: 'stable' });
  }
  t.equal(problems.filter((one) => /without a unit/.test(one)).length, 1);
  t.equal(variant(42)?.value, 'c');
  t.equal(variant('session')?.value, 'b');
  t.doesNotThrow(() => releases.record(releases.variant('unknown', 'session'), {}));
  releases.record(variant('session'), { errors: 0 }, 'ann');
  releases.record(variant('session'), { errors: Number.NaN }, 'bob');
  await releases.flush();
  t.strictSame(observations, [1], 'an outcome that is not a number is no success');
});
