import t from 'tap';
import { RELEASE_1_4, testWithRelease } from '../../server/fixtures/released-build.js';
import { halodOf, playLives } from './play.js';

const ROUNDS = Number(process.env['ROUNDS'] ?? 6);

testWithRelease(t, RELEASE_1_4, 'a laptop stays right throughout its life', (t, last) =>
  playLives(t, ROUNDS, ['last', 'last', 'current'], { last: halodOf(last) }),
);
