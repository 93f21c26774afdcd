/** The example in docs/internals/adding-an-actor.md matches code that compiles and works. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { ROUTES } from '#apps/server/routes.js';
import { ModuleOptionsList } from '#command-line/options/module-options.js';
import type { Route } from '#http/routes/route.js';
import { adminParty } from '#storage/writes/audit-event-kinds.js';
import { call } from '../fixtures/http/http-client.js';
import { ADMIN_TOKEN, FakeActor, startFront } from '../fixtures/http/http-front.js';
import { labelsActor } from '../fixtures/labels/actor.js';
import { labels } from '../fixtures/labels/contract.js';
import { labelsActor as documentLabelsActor } from '../fixtures/labels/document-actor.js';
import { labelOptions } from '../fixtures/labels/options.js';
import { labelRoutes } from '../fixtures/labels/routes.js';
import { createLabelServices } from '../fixtures/labels/services.js';
import { matches } from '../fixtures/match.js';
import { givenOptions, LATE_STARTUP } from '../fixtures/module-options.js';
import { codeOf } from '../fixtures/postgres/stores.js';
import { onEachBackend } from '../fixtures/replicas/each-backend.js';

const fixtureText = (name: string) => readFileSync(`test/fixtures/labels/${name}.ts`, 'utf8');

t.test('the page shows the code that is run here', async (t) => {
  const page = readFileSync('docs/internals/adding-an-actor.md', 'utf8');
  const shown = [...page.matchAll(/^```ts\n(.*?)^```$/gms)].map(([, code]) => code);
  t.strictSame(
    shown,
    ['contract', 'actor', 'document-actor', 'commands', 'options', 'services', 'module'].map(
      fixtureText,
    ),
  );
});

for (const [kind, actor] of Object.entries({ stream: labelsActor, documents: documentLabelsActor }))
  onEachBackend(
    `a label set on one replica is seen by the next read on the other, in ${kind}`,
    { actors: [actor] },
    async (one, two, t) => {
      const set = { device: 'dev_1', label: 'kiosk', by: adminParty('root') };
      const labelOf = async ({ ask }: typeof one) => {
        const found = await ask(labels).list({ after: '', limit: 1 });
        return found[0]?.label;
      };
      await one.ask(labels).set(set);
      t.equal(await labelOf(two), 'kiosk');
      const idempotency = { principal: 'admin:root', call: 'PUT /labels 1', bodyHmac: '0' };
      const again = { ...set, label: 'bar', idempotency };
      const first = await two.ask(labels).set(again);
      matches(t, first, { label: 'bar', setAtMs: Number });
      await one.ask(labels).set(set);
      t.strictSame(await one.ask(labels).set(again), first, 'the first response is replayed');
      const reserved = { ...set, label: 'halos:own' };
      t.equal(await codeOf(() => one.ask(labels).set(reserved)), 'label_reserved');
      t.equal(await labelOf(one), 'kiosk');
      matches(t, await one.recorded(), [
        { kind: 'label.set', by: { id: 'root' }, data: { device: 'dev_1', label: 'kiosk' } },
        { kind: 'label.set', data: { label: 'bar' } },
        { kind: 'label.set', data: { label: 'kiosk' } },
      ]);
    },
  );

onEachBackend(
  'the route calls the actor and returns its documented error',
  { actors: [labelsActor] },
  async (one, _two, t) => {
    const actors = { labels: one.host.localRef('labels') };
    const front = await startFront({ routes: [...ROUTES, ...labelRoutes], actors });
    t.teardown(() => front.close());
    const set = (label: string) =>
      call(front.url, 'PUT', '/api/v1/labels/dev_1', { bearer: ADMIN_TOKEN, body: { label } });
    const { json: label } = await set('kiosk');
    matches(t, label, { device: 'dev_1', label: 'kiosk', setAt: /^20.*Z$/ });
    const list = async (query: string) =>
      (await call(front.url, 'GET', `/api/v1/labels?${query}`, { bearer: ADMIN_TOKEN })).json;
    t.strictSame(await list('limit=1'), { items: [label] }, 'the only page');
    await one.ask(labels).set({ device: 'dev_2', label: 'bar', by: adminParty('root') });
    const { items, next } = await list('limit=1');
    t.strictSame(items, [label]);
    matches(t, await list(`cursor=${next}`), { items: [{ device: 'dev_2' }], next: undefined });
    matches(t, await list('cursor=!'), { code: 'cursor_invalid' });
    matches(t, await set('halos:own'), {
      status: 409,
      json: { code: 'label_reserved', title: 'Label is reserved', retryable: false },
    });
    const { json } = await call(front.url, 'GET', '/openapi.json');
    const { responses } = json.paths['/api/v1/labels/{device}'].put;
    t.strictSame(responses[409]['x-halo-codes'], ['idempotency_in_progress', 'label_reserved']);
  },
);

t.test('the flag reaches the route through the service', async (t) => {
  const file = join(t.testdir({ reserved: 'lobby\r\nkiosk\r\n' }), 'reserved');
  const list = new ModuleOptionsList([labelOptions]);
  const listen = { host: '127.0.0.1', port: 0 };
  const server = { dev: false, listen, publicUrl: null, dataDir: undefined };
  const options = list.parse(givenOptions({ 'reserved-labels-file': file }), server);
  const services = createLabelServices(await list.loadForHttp(options, LATE_STARTUP, {}));
  const routes = labelRoutes.map(
    (route): Route => ({
      ...route,
      handle: (input, context) => route.handle(input, { ...context, ...services }),
    }),
  );
  const actor = new FakeActor(() => ({ answer: { device: 'dev_1', label: 'kiosk', setAtMs: 0 } }));
  const front = await startFront({ routes, actors: { labels: actor } });
  t.teardown(() => front.close());
  const sent = { bearer: ADMIN_TOKEN, body: { label: 'kiosk' } };
  matches(t, await call(front.url, 'PUT', '/api/v1/labels/dev_1', sent), {
    status: 409,
    json: { code: 'label_reserved' },
  });
});
