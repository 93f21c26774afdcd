/** The bursts of `burst.system.test.ts`, on the other backend and front end. */
import t from 'tap';
import { checkBursts } from './fixtures/bursts.js';

for (const [backend, front] of [
  ['file', 'auto'],
  ['file', 'portable'],
  ['postgres', 'portable'],
] as const) {
  t.test(`a burst is served with the ${backend} backend and --front ${front}`, (t) =>
    checkBursts(t, backend, front),
  );
}
