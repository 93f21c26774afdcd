/** The certificate authorities that this machine trusts, for `sslrootcert=system`. */
import { readFileSync } from 'node:fs';

/**
 * Node's built-in list lacks the CAs that an administrator has added to these bundles. Its reader
 * of the system's store misses them too in a build with its own OpenSSL, such as conda-forge's.
 */
const BUNDLES = [
  // Debian, Ubuntu, Alpine, Arch.
  '/etc/ssl/certs/ca-certificates.crt',
  // Red Hat, Fedora, Amazon.
  '/etc/pki/tls/certs/ca-bundle.crt',
  // SUSE.
  '/etc/ssl/ca-bundle.pem',
  // macOS, BSD.
  '/etc/ssl/cert.pem',
];

/** PEM text; undefined if there is no bundle, as in a container without the package. */
export function systemRoots(): string | undefined {
  for (const path of BUNDLES) {
    try {
      return readFileSync(path, 'utf8');
    } catch {
      // Try the next location.
    }
  }
  return undefined;
}
