/** The certificates that the operating system trusts, where companies install their own CA. */
import { X509Certificate } from 'node:crypto';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import tls from 'node:tls';
import type { Environment } from '#coding-agents/parts/files.js';
import { trustedCertificates } from '#http/outbound/trust.js';
import type { Host } from './host.js';
import { runCommand } from './run-command.js';

/**
 * The CA bundles of Debian and Alpine, Red Hat (two), SUSE, and the BSDs. The first found applies.
 */
const BUNDLES = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/etc/ssl/cert.pem',
];
/** OpenSSL reads only these files of a directory. */
const HASHED_NAME = /^[0-9a-f]{8}\.\d+$/;
const PEM = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;
const SECURITY = '/usr/bin/security';
/** The user's store includes the machine's. */
const LIST_WINDOWS_ROOTS =
  'Get-ChildItem Cert:\\CurrentUser\\Root | ' +
  'ForEach-Object { [Convert]::ToBase64String($_.RawData) }';

type Machine = Pick<Host, 'platform' | 'systemRoot'>;

/** Node's certificates and the system's. A source that cannot be read is left out. */
export async function systemTrust(environment: Environment, machine: Machine): Promise<string[]> {
  const { SSL_CERT_FILE: file, SSL_CERT_DIR: directories = '', NODE_EXTRA_CA_CERTS } = environment;
  const found = await Promise.all([
    file ? certificatesIn(file) : bundledCertificates(machine),
    ...directories.split(delimiter).filter(Boolean).map(hashedCertificates),
    storedCertificates(environment, machine).catch(() => []),
    NODE_EXTRA_CA_CERTS ? certificatesIn(NODE_EXTRA_CA_CERTS) : [],
  ]);
  return trustedCertificates(found.flat());
}

async function certificatesIn(path: string): Promise<string[]> {
  return (await readFile(path, 'utf8').catch(() => '')).match(PEM) ?? [];
}

async function bundledCertificates({ platform, systemRoot }: Machine): Promise<string[]> {
  if (platform === 'darwin' || platform === 'win32') return [];
  for (const path of BUNDLES) {
    const certificates = await certificatesIn(systemRoot + path);
    if (certificates.length > 0) return certificates;
  }
  return [];
}

async function hashedCertificates(directory: string): Promise<string[]> {
  const names = (await readdir(directory).catch(() => [])).filter((one) => HASHED_NAME.test(one));
  return (await Promise.all(names.map((name) => certificatesIn(join(directory, name))))).flat();
}

/** The stores of macOS and Windows, which Node reads itself from version 22.15 on. */
async function storedCertificates(environment: Environment, machine: Machine): Promise<string[]> {
  const { platform, systemRoot } = machine;
  if (platform !== 'darwin' && platform !== 'win32') return [];
  const { getCACertificates } = tls as { getCACertificates?: (type: 'system') => string[] };
  if (getCACertificates && platform === process.platform) return getCACertificates('system');
  return platform === 'darwin'
    ? keychainCertificates(systemRoot + SECURITY, environment)
    : windowsCertificates(environment);
}

/** Lists the keychain's CAs. It also holds untrusted certificates, so macOS verifies each one. */
async function keychainCertificates(security: string, environment: Environment): Promise<string[]> {
  const { out } = await runCommand([security, 'find-certificate', '-a', '-p'], environment);
  const directory = await mkdtemp(join(tmpdir(), 'halod-'));
  const ifTrusted = async (certificate: string, at: number): Promise<string[]> => {
    const file = join(directory, `${at}.pem`);
    await writeFile(file, certificate);
    // -l accepts a CA as the leaf, and -L keeps the check off the network.
    const verify = [security, 'verify-cert', '-c', file, '-p', 'ssl', '-l', '-L', '-q'];
    return (await runCommand(verify, environment)).failure === undefined ? [certificate] : [];
  };
  try {
    const authorities = (out.match(PEM) ?? ([] as string[])).filter(isAuthority);
    return (await Promise.all(authorities.map(ifTrusted))).flat();
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

function isAuthority(certificate: string): boolean {
  try {
    return new X509Certificate(certificate).ca;
  } catch {
    return false;
  }
}

async function windowsCertificates(environment: Environment): Promise<string[]> {
  const windows = environment['SystemRoot'] ?? 'C:\\Windows';
  const shell = join(windows, 'System32/WindowsPowerShell/v1.0/powershell.exe');
  const command = [shell, '-NoProfile', '-NonInteractive', '-Command', LIST_WINDOWS_ROOTS];
  const lines = (await runCommand(command, environment)).out.match(/\S+/g) ?? [];
  return lines.map((line) => new X509Certificate(Buffer.from(line, 'base64')).toString());
}
