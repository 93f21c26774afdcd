/** A replica that has no policy yet cannot know a session's roles, and must not guess "none". */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { matches } from '../../fixtures/match.js';
import { policyFiles } from '../../fixtures/policy-files.js';
import { freePort } from '../../fixtures/postgres/server.js';
import { eventually, HaloServer, newInstallation } from '../../fixtures/programs/halo-server.js';

const ROLES = 'admin: {groups: [ops]}\n';
const WITHIN_MS = 60_000;

t.test('sessions get 503 until the first policy is loaded', async (t) => {
  const installation = newInstallation();
  const folder = join(installation.directory, 'policy');
  mkdirSync(folder);
  for (const { name, text } of policyFiles({ 'roles.yaml': ROLES }))
    writeFileSync(join(folder, name), text);
  const options = ['--dev', '--policy-dir', folder, '--data-dir', join(folder, '../data')];
  const listen = ['--listen', `127.0.0.1:${await freePort()}`];
  const first = await HaloServer.start(installation, options, listen);
  t.teardown(() => first.stop());
  const link = await first.admin('POST', '/api/v1/login-links', { user: 'ann', groups: ['ops'] });
  const signedIn = await fetch(link.json.url, { method: 'POST', redirect: 'manual' });
  const cookies = signedIn.headers.getSetCookie().map((one) => one.split(';')[0]);
  const headers = { cookie: cookies.join('; ') };
  await first.stop();

  writeFileSync(join(folder, 'roles.yaml'), 'admin: [');
  // One HTTP thread, because each receives a new policy separately.
  const more = [...listen, '--front-threads', '1'];
  const server = HaloServer.spawn(installation, options, more);
  t.teardown(() => server.stop());
  server.url = first.url;
  await eventually(async () => {
    const known = await server.admin('GET', '/api/v1/sessions').catch(() => undefined);
    return known?.status === 200;
  }, WITHIN_MS);
  for (const path of ['/api/v1/kill-list', '/api/v1/me', '/api/v1/auth/session']) {
    const expected = { status: 503, json: { code: 'roles_awaited' } };
    matches(t, await server.call('GET', path, { headers }), expected, path);
  }

  writeFileSync(join(folder, 'roles.yaml'), ROLES);
  await eventually(
    async () => (await server.call('GET', '/api/v1/kill-list', { headers })).status === 200,
    WITHIN_MS,
  );
  const { json } = await server.call('GET', '/api/v1/auth/session', { headers });
  t.strictSame(json.session.roles, ['admin']);
});
