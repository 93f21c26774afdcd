/** Deliberate clock skew on a replica. */
import { fileURLToPath } from 'node:url';
import t from 'tap';
import { runSync } from '../fixtures/programs/child.js';

const PROGRAM = fileURLToPath(new URL('../../src/cli/halo-server.js', import.meta.url));

t.test('a server rejects a clock offset that lacks the flag or is not a number', async (t) => {
  for (const environment of [
    { HALO_CLOCK_OFFSET_MS: '5' },
    { HALO_CLOCK_OFFSET_MS: '5', HALO_TEST_CLOCK: 'false' },
    { HALO_CLOCK_OFFSET_MS: '5s', HALO_TEST_CLOCK: 'true' },
  ]) {
    const env = { PATH: process.env['PATH'], ...environment };
    const args = [PROGRAM, 'serve', '--dev', '--data-dir', t.testdir()];
    const { code, err } = runSync(process.execPath, args, { env, timeout: 20_000 });
    t.equal(code, 2);
    t.match(err, /whole number of milliseconds, together with HALO_TEST_CLOCK=true/);
  }
});
