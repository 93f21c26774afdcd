/** `halo-shadow demo`. */
import t from 'tap';
import { runCommand } from '../../fixtures/programs/halo-program.js';

t.test('the demo compares two candidates with production', async (t) => {
  const { code, out, err } = await runCommand('halo-shadow', 'demo');
  t.equal(code, 0, err);
  t.match(out, /^CANDIDATE +PAIRS/m);
  t.match(out, /^small +20 +0 /m);
  t.match(out, /^tiny +20 +0 /m);
});
