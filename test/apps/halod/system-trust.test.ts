/** The certificates that `halod` trusts. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import t, { type Test } from 'tap';
import { systemHost } from '#apps/halod/host.js';
import { ServerClient } from '#apps/halod/server-client.js';
import { systemTrust } from '#apps/halod/system-trust.js';
import { issuedBy, newAuthority } from '../../fixtures/http/certificate.js';
import { patientClock } from '../../fixtures/patience.js';
import { serve } from './fixtures/scripted-server.js';

const company = newAuthority('Company');
const other = newAuthority('Other');
const DEBIAN = 'etc/ssl/certs/ca-certificates.crt';

function machineWith(t: Test, files: Record<string, string>): string {
  const root = t.testdir();
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    writeFileSync(join(root, name), text);
  }
  return root;
}

t.test('a CA in the system’s store is trusted, unless --ca-file is given', async (t) => {
  const root = machineWith(t, {
    [`debian/${DEBIAN}`]: other.certificate + company.certificate,
    'fedora/etc/pki/tls/certs/ca-bundle.crt': `# Company\n${company.certificate}`,
    'hashed/0a1b2c3d.0': company.certificate,
    'unhashed/company.pem': company.certificate,
  });
  const start = (name: string) =>
    serve(t, (_, response) => response.end('{}'), issuedBy(company, name));
  const url = await start('127.0.0.1');
  const outcome = (system: string, access = {}): Promise<string> => {
    const machine = { platform: 'linux', systemRoot: join(root, system) } as const;
    const host = { ...systemHost, ...machine, clock: patientClock() };
    return new ServerClient({ url, environment: {}, ...access }, host)
      .call({ method: 'GET', url: '/' })
      .then(
        () => 'trusted',
        ({ code }) => code,
      );
  };
  const withVariable = (name: string, path: string) =>
    outcome('bare', { environment: { [name]: join(root, path) } });
  t.equal(await outcome('bare'), 'certificate');
  t.equal(await outcome('debian'), 'trusted');
  t.equal(await outcome('fedora'), 'trusted');
  t.equal(await withVariable('SSL_CERT_FILE', 'unhashed/company.pem'), 'trusted');
  t.equal(await withVariable('SSL_CERT_DIR', 'hashed'), 'trusted');
  t.equal(await withVariable('SSL_CERT_DIR', 'unhashed'), 'certificate');
  t.equal(await outcome('debian', { ca: other.certificate }), 'certificate');
  t.equal(await outcome('debian', { url: await start('another.invalid') }), 'certificate');
});

t.test('the stores of macOS and Windows are trusted, as Node reads them', async (t) => {
  for (const platform of ['darwin', 'win32'] as const) {
    const trusted = await systemTrust({}, { platform, systemRoot: '' }, () => [
      company.certificate,
    ]);
    t.ok(trusted.includes(company.certificate));
  }
});
