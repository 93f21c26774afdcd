/** The bursts of `burst.system.test.ts`, on the other backend and front end. */
import t from 'tap';
import { checkBursts } from './fixtures/bursts.js';

for (const [backend, front] of [
  ['file', 'native'],
  ['file', 'portable'],
  ['postgres', 'portable'],
] as const) {
  t.test(`a burst is served with the ${backend} backend and the ${front} front end`, (t) =>
    checkBursts(t, backend, front),
  );
}
