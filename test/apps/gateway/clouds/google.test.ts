/** `cloud.credentialsFile`, which reaches Google's library through one of its private fields. */
import { join } from 'node:path';
import t from 'tap';
import { obtainGoogle } from '#apps/gateway/clouds/google.js';
import type { TokenClient } from '#apps/gateway/clouds/token-client.js';
import { containing, matches } from '../../../fixtures/match.js';

t.test('the file’s credential is used, and the library prints no warning', async (t) => {
  const account = (refresh_token: string): string =>
    JSON.stringify({ type: 'authorized_user', client_id: 'a', client_secret: 'b', refresh_token });
  const folder = t.testdir({ named: account('from-the-file'), ambient: account('ambient') });
  // Without the file, the library would take this one instead of searching the machine.
  t.intercept(process, 'env', {
    value: { GOOGLE_APPLICATION_CREDENTIALS: join(folder, 'ambient') },
  });
  const warnings = t.capture(console, 'warn');
  const sent: string[] = [];
  const client = {
    async fetch(_: URL, { body }: { body: unknown }) {
      sent.push(String(body));
      return Response.json({ access_token: 'token', expires_in: 3_600 });
    },
  } as unknown as TokenClient;
  const cloud = { type: 'vertex', project: 'acme', region: 'global' } as const;
  await obtainGoogle({ ...cloud, credentialsFile: join(folder, 'named') }, client);
  await obtainGoogle(cloud, client);
  matches(t, sent, [
    containing('refresh_token=from-the-file'),
    containing('refresh_token=ambient'),
  ]);
  t.strictSame(warnings.args(), []);
});
