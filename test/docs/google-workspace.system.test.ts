/** The guide's settings for Google Workspace, against a provider that sends Google's claims. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { Browser } from '../fixtures/http/browser.js';
import { IdentityProvider } from '../fixtures/http/identity-provider.js';
import { HaloServer, newInstallation } from '../fixtures/programs/halo-server.js';

const HOME = 'https://halo.example.com';
const GUIDE = readFileSync('docs/guides/sso.md', 'utf8');
const ACCOUNTS: Record<string, object> = {
  employee: { email: 'ann@example.com', hd: 'example.com' },
  outsider: { email: 'bob@example.net', hd: 'example.net' },
  // A personal Google account can have a company's address, but has no `hd`.
  personal: { email: 'eve@example.com' },
};

t.test('only the accounts of the company’s Workspace can enroll a device', async (t) => {
  const claims = (account: string) => ({ email_verified: true, ...ACCOUNTS[account] });
  const provider = await IdentityProvider.start({
    origin: HOME,
    claims,
    hasAllClaimsInToken: true,
  });
  t.teardown(() => provider.stop());
  const folder = t.testdir({ policy: { 'portal.yaml': /`(enrollment: .*?)`/.exec(GUIDE)![1]! } });
  const installation = newInstallation();
  const server = await HaloServer.start(
    installation,
    ['--data-dir', join(installation.directory, 'data')],
    [
      ...provider.serverOptions(folder),
      '--policy-dir',
      join(folder, 'policy'),
      '--oidc-groups-claim',
      /HALO_OIDC_GROUPS_CLAIM=(\w+)/.exec(GUIDE)![1]!,
    ],
  );
  t.teardown(() => server.stop('SIGKILL'));
  const statuses: Record<string, number> = {};
  for (const account of Object.keys(ACCOUNTS)) {
    provider.account = account;
    const browser = new Browser({ [HOME]: () => server.url });
    await browser.open(`${HOME}/auth/login?return=/healthz`);
    const request = { method: 'POST', headers: { origin: HOME } };
    statuses[account] = (await browser.open(`${HOME}/api/v1/me/enrollment-tokens`, request)).status;
  }
  t.strictSame(statuses, { employee: 201, outsider: 403, personal: 403 });
});
