/** An invalid body gets the same error with an `Idempotency-Key`, which adds a body HMAC. */

import t from 'tap';
import { ROUTES } from '#apps/server/routes.js';
import { problemsOf } from '#http/routes/route-problems.js';
import { call } from '../fixtures/http/http-client.js';
import { startFront } from '../fixtures/http/http-front.js';
import { credentialFor } from '../fixtures/http/route-credentials.js';
import { keepAlive } from '../fixtures/keep-alive.js';
import { openDecidingReplicas } from '../fixtures/replicas/decision-replica.js';
import { goodBody, otlpCode, pathOf } from './fixtures/http-bodies.js';

keepAlive(t);

/** Values that `JSON.parse` accepts but `JSON.stringify` does not reproduce. */
const ODD = [
  '"\\ud800"',
  '"a\\udc00b"',
  '1e400',
  '-1e400',
  '[1e400]',
  '{"\\ud800":1}',
  '-0',
  '1e-400',
];
const HERE = '"(here)"';

/** Yields the body as text once per value, including nested ones, with that value replaced. */
function* bodiesWith(value: unknown, odd: string): Generator<string> {
  if (typeof value !== 'object' || value === null) return;
  for (const name of Object.keys(value)) {
    const members = value as Readonly<Record<string, unknown>>;
    const written = (member: string): string =>
      JSON.stringify({ ...members, [name]: '(here)' }).replace(HERE, () => member);
    yield written(odd);
    for (const member of bodiesWith(members[name], odd)) yield written(member);
  }
}

/** Optional free-form fields, by operation. */
const OPEN: Readonly<Record<string, object>> = {
  makeDecision: {
    resource: { type: 'Tool', id: 't', attrs: { list: ['x'] } },
    context: { env: 'x', password: 'x' },
  },
};

for (const route of ROUTES) {
  const good = { ...(goodBody(route) as object), ...OPEN[route.operationId] };
  if (Object.keys(good).length === 0) continue;
  t.test(`${route.operationId} rejects odd values with or without a key`, async (t) => {
    const { one } = await openDecidingReplicas(t);
    const front = await startFront({ actors: { decisions: one.host.localRef('decisions') } });
    t.teardown(() => front.close());
    const documented = new Set(problemsOf(route).map(({ code }) => code));
    const send = async (body: string, headers = {}): Promise<string | undefined> => {
      const sent = { ...credentialFor(route), 'content-type': 'application/json', ...headers };
      const input = { headers: sent, body };
      const { status, json } = await call(front.url, route.method, pathOf(route), input);
      const code = (json?.code ?? otlpCode(route, json)) as string | undefined;
      if (code === undefined) t.equal(status < 300, true, `${status}: ${body}`);
      else t.ok(documented.has(code) && status < 500, `${status} ${code}: ${body}`);
      return code;
    };
    let keys = 0;
    for (const odd of ODD) {
      for (const body of bodiesWith(good, odd)) {
        keys += 1;
        t.equal(await send(body, { 'idempotency-key': `k${keys}` }), await send(body), body);
      }
    }
  });
}
