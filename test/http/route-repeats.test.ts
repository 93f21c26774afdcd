/** What a route declares about repetitions is what clients do, and is true of its handler. */

import t from 'tap';
import { ROUTES } from '#apps/server/routes.js';
import { repeatOf } from '#client/repeats/route-repeats.js';
import { ROUTE_TABLE } from '#client/repeats/route-table.js';
import type { Route, RouteContext } from '#http/routes/route.js';
import { jsonSchemaOf } from '#http/schema/json-schema.js';
import { call } from '../fixtures/http/http-client.js';
import { startFront } from '../fixtures/http/http-front.js';
import { credentialFor } from '../fixtures/http/route-credentials.js';
import { keepAlive } from '../fixtures/keep-alive.js';
import { goodBody, pathOf } from './fixtures/http-bodies.js';

keepAlive(t);

const KEY = 'the-key-of-this-test';

/** The writes that may be repeated although they ignore the `Idempotency-Key`, and why. */
const WITHOUT_KEY = {
  'they store nothing but an audit record': [
    'checkBudget',
    'evaluateFlag',
    'evaluateFlags',
    'explainAgentToken',
    'introspectToken',
    'lookUpStoredIds',
    'previewPolicyEdit',
    'revealDecision',
    'verifyCommand',
  ],
  'they have an ID, which is counted once': [
    'addCalls',
    'addRunObservations',
    'admitCalls',
    'admitConnection',
    'applyPolicyEdit',
    'decideHookCall',
    'makeHold',
    'makeHolds',
    'putReport',
    'reportOutage',
    'reportSecretFinding',
    'reportStoredIds',
    'reportUsage',
  ],
  'they end something that cannot begin again': [
    'acknowledgeUsage',
    'cancelHookCall',
    'endAgentSignIn',
    'releaseHold',
  ],
  'they report a state, which their caller reports regularly': [
    'checkHook',
    'discardSignInLogs',
    'discardSignInMetrics',
    'discardSignInTraces',
    'noteHiddenSecret',
    'notePrompt',
    'publishCatalog',
    'putFleetReport',
    'reportGatewayProcess',
    'reportGatewayStatus',
  ],
  'the first attempt creates the key, and each returns that one': ['syncSecretFingerprints'],
  'each attempt issues a credential that ends no other': ['issueAgentCredential', 'makeLoginLink'],
};
const EXCUSED = Object.values(WITHOUT_KEY).flat();

t.test('the clients’ table is current; `npm run docs:generate` updates it', async (t) => {
  const samples = ROUTES.map(({ method, path, repeat }) => ({
    route: `${method} ${path}`,
    repeat,
    listed: repeatOf(method, path.replaceAll(/\{\w+\}/g, 'x')),
  }));
  t.strictSame(
    samples.filter(({ repeat, listed }) => repeat !== listed),
    [],
  );
  const known = samples.map(({ route }) => route.replaceAll(/\{\w+\}/g, '*'));
  t.strictSame(
    Object.values(ROUTE_TABLE)
      .flat()
      .filter((route) => !known.includes(route)),
    [],
  );
});

t.test('a write that returns a secret is numbered, or is never repeated', async (t) => {
  const returnsSecret = ({ answers }: Route): boolean =>
    answers.some(({ body }) =>
      Object.entries((body && jsonSchemaOf(body)['properties']) ?? {}).some(
        ([name, { type }]) =>
          type === 'string' && /^(credential|key|\w*secret|\w*token)$/i.test(name),
      ),
    );
  const unordered = ROUTES.filter(
    (route) => route.method !== 'GET' && /safe|slow/.test(route.repeat) && returnsSecret(route),
  );
  t.strictSame(
    unordered.map(({ operationId }) => operationId).filter((id) => !EXCUSED.includes(id)),
    [],
  );
});

t.test('every other repeatable write passes its Idempotency-Key to an actor', async (t) => {
  const keyed = new Set<string>();
  const watched = (route: Route): Route => ({
    ...route,
    handle: (input, context) => {
      const ask = (contract: never) =>
        new Proxy(context.ask(contract) as Record<string, (...sent: unknown[]) => unknown>, {
          get:
            (client, kind: string) =>
            (...sent: unknown[]) => {
              if (JSON.stringify(sent).includes(KEY)) keyed.add(route.operationId);
              return client[kind]!(...sent);
            },
        });
      return route.handle(input, { ...context, ask } as unknown as RouteContext);
    },
  });
  const front = await startFront({ routes: ROUTES.map(watched) });
  t.teardown(() => front.close());
  const writes = ROUTES.filter(({ method, repeat }) => method !== 'GET' && repeat !== 'never');
  const unkeyed = [];
  for (const route of writes.filter(({ operationId }) => !EXCUSED.includes(operationId))) {
    const headers = { ...credentialFor(route), 'idempotency-key': KEY };
    const body = goodBody(route);
    const sent = { headers, ...(body && { body }) };
    const { text } = await call(front.url, route.method, pathOf(route), sent);
    if (!keyed.has(route.operationId)) unkeyed.push(`${route.operationId}: ${text}`);
  }
  t.strictSame(unkeyed, []);
  const names = writes.map(({ operationId }) => operationId);
  t.strictSame(
    EXCUSED.filter((id) => !names.includes(id)),
    [],
  );
});
