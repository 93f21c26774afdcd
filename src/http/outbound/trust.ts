/** The certificates that outbound TLS connections trust. */
import tls from 'node:tls';

/**
 * Node's `ca` option replaces the default roots, so they are listed again. From Node 22.15 on, they
 * include the system's store if Node was told to use it.
 */
export function trustedCertificates(added: readonly string[]): string[] {
  const { getCACertificates } = tls as { getCACertificates?: (type: 'default') => string[] };
  return [
    ...new Set([...tls.rootCertificates, ...(getCACertificates?.('default') ?? []), ...added]),
  ];
}
