import t from 'tap';
import { callsCsv } from '#actors/calls/cli-output.js';

const RELEASED_COLUMNS =
  'requestId at kind outcome user team agent model provider device session tool host status ' +
  'reason decision budget subject kill inputTokens cachedTokens outputTokens microusd estimated ' +
  'fallback durationMs firstByteMs gateway command';

t.test('a new field of a call does not change the columns that scripts read', async (t) => {
  t.equal(callsCsv([]).trim().replaceAll('"', '').replaceAll(',', ' '), RELEASED_COLUMNS);
});
