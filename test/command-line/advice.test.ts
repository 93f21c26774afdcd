/** A server that was not restarted after an upgrade lacks the routes and fields of new commands. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import t from 'tap';
import { Api } from '#command-line/api/api.js';
import { rejectsWith } from '../fixtures/match.js';

t.test(
  'an unknown route or field suggests an older server, and a bad value does not',
  async (t) => {
    let problem = {};
    const server = createServer((_, response) =>
      response.writeHead(400).end(JSON.stringify(problem)),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    t.teardown(() => server.close().closeAllConnections());
    const api = Api.anonymous(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
    for (const [code, detail, message] of [
      ['route_unknown', undefined, /^Failed: check the URL. The server may be older/],
      [
        'validation_failed',
        'query /kind must be omitted: unknown field.',
        /\/kind .* may be older/,
      ],
      ['validation_failed', 'query /limit must be a number.', /must be a number\.$/],
    ] as const) {
      problem = { title: 'Failed', code, detail, errors: [{ pointer: '/kind', detail }] };
      await rejectsWith(t, api.send({ method: 'GET', url: '/' }), { message });
    }
  },
);
