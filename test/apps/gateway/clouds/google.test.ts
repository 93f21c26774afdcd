/** `cloud.credentialsFile`, which reaches Google's library through one of its private fields. */
import { join } from 'node:path';
import t from 'tap';
import { runSync } from '#test/fixtures/programs/child.js';

/** Obtains a token with the file in its argument, and prints the refresh token that it sent. */
const SCRIPT = `
import { obtainGoogle } from '${import.meta.resolve('#apps/gateway/clouds/google.js')}';
await obtainGoogle({ project: 'acme', credentialsFile: process.argv[1] }, {
  async fetch(_, { body }) {
    console.log(new URLSearchParams(body).get('refresh_token'));
    return Response.json({ access_token: 'token', expires_in: 3600 });
  },
});`;

t.test('a named file replaces the ambient credential, without a warning', async (t) => {
  const account = (refresh_token: string): string =>
    JSON.stringify({ type: 'authorized_user', client_id: 'a', client_secret: 'b', refresh_token });
  const folder = t.testdir({ named: account('named'), ambient: account('ambient') });
  const env = { GOOGLE_APPLICATION_CREDENTIALS: join(folder, 'ambient') };
  const obtain = (...file: string[]) => {
    const args = ['--input-type=module', '--eval', SCRIPT, ...file];
    const { out, err } = runSync(process.execPath, args, { env });
    return { out, err };
  };
  t.strictSame(obtain(join(folder, 'named')), { out: 'named\n', err: '' });
  t.strictSame(obtain(), { out: 'ambient\n', err: '' });
});
