/** The options for a proxy and a private CA, and their files as people save them. */
import { X509Certificate } from 'node:crypto';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { rootCertificates } from 'node:tls';
import t from 'tap';
import { readCaFile } from '#command-line/files/ca-file.js';
import { outboundOptionsIn, type Variables } from '#command-line/options/outbound-options.js';
import { openOutboundFrom, readOutboundSettings } from '#command-line/options/outbound-settings.js';
import { newAuthority } from '../fixtures/http/certificate.js';
import { CompanyNetwork, PROXY_KEY } from '../fixtures/http/company-network.js';
import { matches, rejectsWith, throwsWith } from '../fixtures/match.js';
import { WebhookReceiver } from '../fixtures/mocks/webhook-receiver.js';
import { mustRunSync } from '../fixtures/programs/child.js';

const { certificate: pem, key: privateKey } = newAuthority('First');
const second = newAuthority('Second').certificate;
const settingsOf = (variables: Variables) =>
  readOutboundSettings(outboundOptionsIn(variables), variables);

t.test('a CA file is read in every common form, or the error names the cause', async (t) => {
  const path = join(t.testdir(), 'ca');
  const read = (content: string | Buffer) => {
    writeFileSync(path, content);
    return readCaFile(path);
  };
  const { raw } = new X509Certificate(pem);
  const windows = `\uFEFF${pem.replaceAll('\n', '\r\n')}`;
  for (const [form, content] of Object.entries({
    'BOM and CRLF': windows,
    'UTF-16': Buffer.from(windows, 'utf16le'),
    DER: raw,
    'bare base64': raw.toString('base64'),
    indented: pem.replace(/^/gm, '    '),
    'one line': pem.replaceAll('\n', ' '),
    trusted: pem.replaceAll('CERTIFICATE', 'TRUSTED CERTIFICATE'),
    'Latin-1 comment and a key': Buffer.from(`subject=Société\n${privateKey}${pem}`, 'latin1'),
  })) {
    t.strictSame(await read(content), [pem], form);
  }
  t.strictSame(await read(pem.trim() + second), [pem, second], 'joined without a line break');
  for (const [content, message] of [
    ['', /no certificate/],
    ['<html>Sign in</html>', /no certificate/],
    [privateKey, /private key, not a certificate/],
    ['-----BEGIN PKCS7-----\nMIIB\n-----END PKCS7-----', /openssl pkcs7/],
    [pem + second.slice(0, 200), /certificate 2 is damaged/],
    [Buffer.alloc(4 * 1024 * 1024 + 1), /larger than 4 MiB/],
  ] as const) {
    await rejectsWith(t, read(content), { message });
  }
});

t.test('a private CA adds to the public roots and to NODE_EXTRA_CA_CERTS', async (t) => {
  const folder = t.testdir({ own: pem, extra: second });
  const { ca } = await settingsOf({ HALO_OUTBOUND_CA_FILE: join(folder, 'own') });
  // Node reads the variable only when it starts.
  const module = import.meta.resolve('#http/outbound/trust.js');
  const script = `import { trustedCertificates } from '${module}';
    console.log(JSON.stringify(trustedCertificates(${JSON.stringify(ca)})));`;
  for (const flags of [[], ['--use-openssl-ca']]) {
    const output = mustRunSync(process.execPath, [...flags, '--input-type=module'], {
      env: { NODE_EXTRA_CA_CERTS: join(folder, 'extra') },
      input: script,
    });
    const trusted = new Set((JSON.parse(output) as string[]).map((one) => one.trim()));
    t.strictSame(
      [pem, second, ...rootCertificates].filter((one) => !trusted.has(one.trim())),
      [],
      flags.join(),
    );
  }
});

t.test('HTTPS_PROXY selects no proxy, and errors say so without its value', async (t) => {
  matches(t, await settingsOf({ HTTPS_PROXY: 'http://user:secret@proxy.test:3128' }), {
    proxyUrl: undefined,
    ignoredProxyNote:
      'HTTPS_PROXY is set but ignored: Halos connects directly unless HALO_OUTBOUND_PROXY is set',
  });
});

t.test('invalid options are rejected without repeating them', async (t) => {
  const { proxyUrl } = outboundOptionsIn({ HALO_OUTBOUND_PROXY: 'proxy.test:3128' });
  t.equal(proxyUrl, 'http://proxy.test:3128');
  for (const [name, value, expected] of [
    ['PROXY', 'http://user:secret@proxy.test', 'HALO_OUTBOUND_PROXY_KEY_FILE'],
    ['PROXY', 'socks5://secret.test', 'SOCKS'],
    ['PROXY', 'http://secret.test/proxy.pac', 'PAC'],
    ['PROXY_KEY_FILE', 'secret', 'requires HALO_OUTBOUND_PROXY'],
    ['NO_PROXY', 'a.test,https://secret.test', 'entry 2'],
    ['NO_PROXY', '10.*', 'entry 1'],
    ['NO_PROXY', '10.0.0.0/33', 'entry 1'],
    ['NO_PROXY', 'a.test;b.test', 'commas'],
  ] as const) {
    const message = new RegExp(`^(?!.*secret).*${expected}`);
    throwsWith(t, () => outboundOptionsIn({ [`HALO_OUTBOUND_${name}`]: value }), { message });
  }
});

t.test('the proxy’s password is taken literally, and follows its file', async (t) => {
  const network = await CompanyNetwork.start(t);
  const receiver = await WebhookReceiver.start();
  t.teardown(() => receiver.close());
  await network.add('site.corp.test', receiver.url);
  const path = join(t.testdir(), 'key');
  const variables = { HALO_OUTBOUND_PROXY: network.proxyUrl, HALO_OUTBOUND_PROXY_KEY_FILE: path };
  await rejectsWith(t, openOutboundFrom(variables), { code: 'usage', message: /no such file/ });
  for (const content of ['secret', 'a:secret\nb:secret', 'http://a:secret@proxy.test']) {
    writeFileSync(path, content);
    const why = 'it must contain one line, user:password';
    const message = `Cannot use the outbound proxy key file ${path} (${why}).`;
    await rejectsWith(t, openOutboundFrom(variables), { message });
  }
  writeFileSync(path, Buffer.from(`\uFEFF# From IT\r\n${PROXY_KEY}\r\n`, 'utf16le'));
  const client = await openOutboundFrom(variables);
  const statusWith = async (required: string) => {
    network.key = required;
    const { signal } = new AbortController();
    const url = new URL('http://site.corp.test');
    return (await client.send({ url, method: 'GET', signal })).resume().statusCode;
  };
  t.equal(await statusWith(PROXY_KEY), 204);
  writeFileSync(path, 'halos:rotated');
  t.equal(await statusWith('halos:rotated'), 204);
  rmSync(path);
  t.equal(await statusWith('halos:rotated'), 204, 'the last one stays while the file is missing');
});
