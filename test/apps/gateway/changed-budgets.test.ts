/** An admission survives a change of `budgets.yaml` that falls in its middle. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import t, { type Test } from 'tap';
import { openAdmissions } from '#client/admissions/admission-client.js';

const REQUEST = {
  credential: 'halo_key_x',
  audience: 'halo:gateway',
  clientAddress: '::1',
  hold: { model: 'small', amounts: { microusd: 5 } },
};
const SPEND = { name: 'spend', unit: 'microusd', per: 'user', subject: 'ann' };

function failure(code: string, budget: object = SPEND): object {
  return { admitted: false, code, detail: code, retryable: false, budgets: [budget] };
}

/** The server gives these results in order, and then admits. */
async function admitAfter(t: Test, ...results: object[]) {
  const ids: string[] = [];
  const server = createServer(async (request, response) => {
    ids.push(JSON.parse(await text(request)).admissions[0].id);
    response.setHeader('content-type', 'application/json');
    response.end(JSON.stringify({ admissions: [results.shift() ?? { admitted: true }] }));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const client = openAdmissions({ url, token: `halo_gateway_${'a'.repeat(43)}` });
  t.teardown(async () => {
    await client.close();
    server.close().closeAllConnections();
  });
  const result = await client.admit(REQUEST);
  return { outcome: result.admitted ? 'admitted' : result.code, ids: new Set(ids).size };
}

for (const code of ['hold_mismatch', 'budget_unknown', 'unit_mismatch']) {
  t.test(`after ${code}, the admission starts over with a new ID`, async (t) => {
    t.strictSame(await admitAfter(t, failure(code)), { outcome: 'admitted', ids: 2 });
  });
}

t.test('it starts over only once', async (t) => {
  const unknown = failure('budget_unknown');
  t.strictSame(await admitAfter(t, unknown, unknown), { outcome: 'budget_unknown', ids: 2 });
});

t.test('a budget that only the gateway lists fails at once', async (t) => {
  const unknown = failure('budget_unknown', { ...SPEND, listed: true });
  t.strictSame(await admitAfter(t, unknown), { outcome: 'budget_unknown', ids: 1 });
});
