/** Admissions work with a server that rejects the request fields that it does not know. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import t from 'tap';
import { openAdmissions } from '#client/admissions/admission-client.js';

const REQUEST = { credential: 'halo_key_x', audience: 'halo:gateway', clientAddress: '::1' };
const resource = { type: 'Model', id: 'small', aliases: ['gpt-9'] };
const CASES = {
  '/decision/resource/aliases': { decision: { action: 'model:call', resource } },
  '/requireAgent': { requireAgent: true },
  '/hold/likely': {
    requireAgent: true,
    hold: { model: 'small', amounts: {}, likely: { microusd: 1, tokens: 1, calls: 2 } },
  },
};

for (const [path, fields] of Object.entries(CASES)) {
  t.test(`a rejected ${path} is omitted from that request and the next`, async (t) => {
    const statuses: number[] = [];
    let sent = '';
    const server = createServer(async (request, response) => {
      sent = await text(request);
      const isUnknown = sent.includes(`"${path.split('/').at(-1)}"`);
      const errors = [
        { pointer: `/admissions/0${path}`, detail: 'must be omitted: unknown field' },
      ];
      const body = isUnknown
        ? { code: 'validation_failed', status: 422, errors }
        : { admissions: [{ admitted: true }] };
      response.statusCode = isUnknown ? 422 : 200;
      response.setHeader('content-type', `application/${isUnknown ? 'problem+' : ''}json`);
      statuses.push(response.statusCode);
      response.end(JSON.stringify(body));
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const client = openAdmissions({ url, token: `halo_gateway_${'a'.repeat(43)}` });
    t.teardown(async () => {
      await client.close();
      server.close().closeAllConnections();
    });
    t.ok((await client.admit({ ...REQUEST, ...fields })).admitted);
    t.ok((await client.admit({ ...REQUEST, ...fields })).admitted);
    t.strictSame(statuses, [422, 200, 200]);
    t.equal(
      sent.includes('requireAgent'),
      'hold' in fields,
      'release 1.2 gets the fields it knows',
    );
  });
}
