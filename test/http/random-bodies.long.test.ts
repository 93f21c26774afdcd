/** Any request body gets a success or an error that the route documents. */

import * as fc from 'fast-check';
import t from 'tap';
import { ROUTES } from '#apps/server/routes.js';
import { problemDetails } from '#http/problems/problem-details.js';
import type { Route } from '#http/routes/route.js';
import { problemsOf } from '#http/routes/route-problems.js';
import type { Problem } from '#runtime/problem.js';
import { call } from '../fixtures/http/http-client.js';
import {
  ADMIN_TOKEN,
  CREDENTIAL,
  ENROLLMENT_TOKEN,
  secretsIn,
  startFront,
} from '../fixtures/http/http-front.js';
import { credentialFor } from '../fixtures/http/route-credentials.js';
import { goodBody, otlpCode, pathOf } from './fixtures/http-bodies.js';

/** Set HALO_TEST_SEED to the printed seed to see the same bodies again. */
const seed = Number(process.env['HALO_TEST_SEED'] ?? Math.trunc(Math.random() * 0x7fffffff));
const BODIES_PER_ROUTE = 300;

const fieldNames = fc.oneof(
  fc.constantFrom('user', 'ttlSeconds', 'token', 'name', 'platform', 'deviceKey', 'proof'),
  fc.constantFrom(
    'reason',
    'overlapSeconds',
    'expiresAt',
    '__proto__',
    'constructor',
    'toString',
    '',
  ),
  fc.string({ unit: 'binary' }),
);
const values = fc.oneof(
  fc.jsonValue({ maxDepth: 3 }),
  fc.string({ unit: 'binary', maxLength: 300 }),
  fc.integer({ min: -10, max: 100_000 }),
  fc.constantFrom(ENROLLMENT_TOKEN, CREDENTIAL, ADMIN_TOKEN, 'A'.repeat(43), 'A'.repeat(86)),
  fc.constantFrom({ toString: 1, valueOf: 1 }, { length: -1 }, [[[[]]]]),
);
const plausible = fc
  .array(fc.tuple(fieldNames, values), { maxLength: 6 })
  .map((pairs) => `{${pairs.map(([k, v]) => `${JSON.stringify(k)}:${JSON.stringify(v)}`)}}`);
/** The route's own fields, each valid or random, so that some requests succeed. */
function nearlyGood(route: Route): fc.Arbitrary<Buffer> {
  const fields = Object.entries(goodBody(route) ?? {}).map(([key, value]) =>
    fc
      .oneof({ weight: 8, arbitrary: fc.constant(value) }, { weight: 1, arbitrary: values })
      .map((chosen) => [key, chosen] as const),
  );
  return fc
    .tuple(...fields)
    .map((pairs) => Buffer.from(JSON.stringify(Object.fromEntries(pairs)), 'utf8'));
}

const anyBodies = fc.oneof(
  { weight: 4, arbitrary: plausible.map((text) => Buffer.from(text, 'utf8')) },
  { weight: 1, arbitrary: fc.json().map((text) => Buffer.from(text, 'utf8')) },
  { weight: 1, arbitrary: fc.uint8Array({ maxLength: 200 }).map((bytes) => Buffer.from(bytes)) },
  {
    weight: 1,
    // JSON with one byte replaced: where parsers differ.
    arbitrary: fc.tuple(plausible, fc.nat(), fc.nat(255)).map(([text, at, byte]) => {
      const bytes = Buffer.from(text, 'utf8');
      bytes[at % bytes.length] = byte;
      return bytes;
    }),
  },
);

t.comment(`HALO_TEST_SEED=${seed}`);

for (const route of ROUTES.filter(({ body }) => body !== undefined)) {
  t.test(`random bodies never break ${route.operationId}`, async (t) => {
    const front = await startFront();
    t.teardown(() => front.close());
    const path = pathOf(route);
    // A dialect can change a status, as OAuth does, which has no 422.
    const statusOf = (problem: Problem): number =>
      (route.dialect?.problem(problemDetails(problem, '')) ?? problem).status;
    const documented = new Map(problemsOf(route).map((one) => [one.code, statusOf(one)]));
    const seen = new Map<string, number>();
    const bodies = fc.oneof(anyBodies, nearlyGood(route));
    const property = fc.property(bodies, async (body) => {
      const response = await call(front.url, route.method, path, {
        headers: { ...credentialFor(route), 'content-type': 'application/json' },
        body,
      });
      // A denied admission is a success of its request, although it has a code.
      const error = response.status < 300 ? undefined : response.json;
      const code = (error?.code ?? otlpCode(route, error)) as string | undefined;
      seen.set(code ?? 'success', (seen.get(code ?? 'success') ?? 0) + 1);
      if (code === undefined) return response.status === 200 || response.status === 201;
      return (
        response.status === documented.get(code) &&
        response.status < 500 &&
        secretsIn(response.text).length === 0
      );
    });
    await fc.assert(property, { numRuns: BODIES_PER_ROUTE, seed });
    t.equal(
      seen.values().reduce((sum, count) => sum + count),
      BODIES_PER_ROUTE,
    );
    t.equal((await call(front.url, 'GET', '/healthz')).status, 200);
    t.equal(front.server.snapshot().inFlight, 0, 'nothing is in flight');
    t.comment(JSON.stringify(Object.fromEntries(seen)));
  });
}
