/** The certificates that the operating system trusts, where companies install their own CA. */
import { readdir, readFile } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import tls from 'node:tls';
import type { Environment } from '#coding-agents/parts/files.js';
import { trustedCertificates } from '#http/outbound/trust.js';
import type { Host } from './host.js';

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

type Machine = Pick<Host, 'platform' | 'systemRoot'>;

/** Node's certificates and the system's. A source that cannot be read is left out. */
export async function systemTrust(
  environment: Environment,
  machine: Machine,
  readStore = (): string[] => tls.getCACertificates('system'),
): Promise<string[]> {
  const { SSL_CERT_FILE: file, SSL_CERT_DIR: directories = '', NODE_EXTRA_CA_CERTS } = environment;
  const found = await Promise.all([
    file ? certificatesIn(file) : bundledCertificates(machine),
    ...directories.split(delimiter).filter(Boolean).map(hashedCertificates),
    storedCertificates(machine, readStore).catch(() => []),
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

/** The stores of macOS and Windows. Elsewhere, Node would miss some distributions' bundles. */
async function storedCertificates({ platform }: Machine, read: () => string[]): Promise<string[]> {
  return platform === 'darwin' || platform === 'win32' ? read() : [];
}
