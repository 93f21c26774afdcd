import { isLoopback } from '#command-line/options/option-values.js';

/**
 * Returns whether prices may be downloaded from this URL: over HTTPS or loopback, and without
 * credentials. Prices decide how fast budgets are used, so nothing on the network may change them.
 */
export function isProtected(address: string): boolean {
  if (!URL.canParse(address)) return false;
  const { protocol, hostname, username, password } = new URL(address);
  return (
    username + password === '' &&
    (protocol === 'https:' || (protocol === 'http:' && isLoopback(hostname)))
  );
}
