/** A body that is refused is refused alike with an `Idempotency-Key`, whose HMAC is made of it. */
import t from 'tap';
import { problemsOf } from '../../src/http/routes/route.js';
import { ROUTES } from '../../src/server/routes.js';
import { call } from '../fixtures/http/http-client.js';
import { ADMIN_TOKEN, startFront } from '../fixtures/http/http-front.js';
import { keepAlive } from '../fixtures/keep-alive.js';
import { openDecidingReplicas } from '../fixtures/replicas/decision-replica.js';
import { goodBody, pathOf } from './fixtures/http-bodies.js';

keepAlive(t);

/** What `JSON.parse` takes and `JSON.stringify` does not write, or not so. */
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

/** The body as text, once with each of its values replaced, also within objects. */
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

/** Fields that only some bodies have: what the caller may fill as it likes. */
const OPEN: Readonly<Record<string, object>> = {
  makeDecision: {
    resource: { type: 'Tool', id: 't', attrs: { list: ['x'] } },
    context: { env: 'x', password: 'x' },
  },
};

for (const route of ROUTES) {
  const good = { ...(goodBody(route) as object), ...OPEN[route.operationId] };
  if (Object.keys(good).length === 0) continue;
  t.test(`${route.operationId} refuses odd values with a key as without`, async (t) => {
    const { one } = await openDecidingReplicas(t);
    const front = await startFront({ actors: { decisions: one.host.localRef('decisions') } });
    t.teardown(() => front.close());
    const documented = new Set(problemsOf(route).map(({ code }) => code));
    const send = async (body: string, headers = {}): Promise<string | undefined> => {
      const sent = { 'content-type': 'application/json', ...headers };
      const asked = { bearer: ADMIN_TOKEN, headers: sent, body };
      const { status, json } = await call(front.url, route.method, pathOf(route), asked);
      const code = json?.code as string | undefined;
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
