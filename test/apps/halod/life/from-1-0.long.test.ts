import t from 'tap';
import { RELEASE_1_0, RELEASE_1_1, testWithRelease } from '../../server/fixtures/released-build.js';
import { halodOf, playLives } from './play.js';

const ROUNDS = Number(process.env['ROUNDS'] ?? 6);

testWithRelease(t, RELEASE_1_0, 'a laptop stays right throughout its life', async (t, oldest) => {
  testWithRelease(t, RELEASE_1_1, 'also with an update in between', (t, older) =>
    playLives(t, ROUNDS, ['1.0', '1.1', 'current'], {
      '1.0': halodOf(oldest),
      '1.1': halodOf(older),
    }),
  );
});
