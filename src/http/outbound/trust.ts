/** The certificates that outbound TLS connections trust. */
import { getCACertificates } from 'node:tls';

/**
 * Returns Node's own roots together with `added`, because the `ca` option would replace them. The
 * default list has those of `NODE_EXTRA_CA_CERTS`, but lacks the bundled ones with
 * `--use-openssl-ca`.
 */
export function trustedCertificates(added: readonly string[]): string[] {
  return [...new Set([...getCACertificates('bundled'), ...getCACertificates('default'), ...added])];
}
