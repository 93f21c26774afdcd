/** The examples with which `actors.ts` explains the two kinds of actor. */
import { readFileSync } from 'node:fs';
import t from 'tap';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { onEachBackend } from '../../fixtures/replicas/each-backend.js';
import { motto, mottoActor, visits, visitsActor } from '../../fixtures/replicas/example-actors.js';

keepAlive(t);

const textOf = (path: string) =>
  readFileSync(new URL(`../../../../${path}`, import.meta.url), 'utf8');

t.test('the examples in the comments are those that run here', async (t) => {
  const comments = textOf('src/storage/writes/actors.ts').replaceAll(/^ \* ?/gm, '');
  const examples = [...comments.matchAll(/```ts\n(.*?)```/gs)].map(([, code]) => code!);
  t.equal(examples.length, 2);
  for (const code of examples)
    t.ok(textOf('test/fixtures/replicas/example-actors.ts').includes(code));
});

const WANTED = { actors: [mottoActor, visitsActor] };

onEachBackend('another replica sees the writes of both examples', WANTED, async (a, b, t) => {
  await a.ask(motto).set('Fail closed');
  t.equal(await b.ask(motto).get(), 'Fail closed');
  await Promise.all([a, b, a, b].map(({ ask }) => ask(visits).add('/home')));
  t.equal(await b.ask(visits).count('/home'), 4, 'the row lock loses no concurrent write');
  t.equal(await a.ask(visits).count('/other'), 0);
});
