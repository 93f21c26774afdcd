/** The certificates that outbound TLS connections trust. */
import tls from 'node:tls';

/**
 * Returns the default roots together with `added`, because Node's `ca` option would replace them.
 * From Node 22.15 on, they include the system's store if Node was told to use it.
 */
export function trustedCertificates(added: readonly string[]): string[] {
  const { getCACertificates } = tls as { getCACertificates?: (type: 'default') => string[] };
  return [
    ...new Set([...tls.rootCertificates, ...(getCACertificates?.('default') ?? []), ...added]),
  ];
}
