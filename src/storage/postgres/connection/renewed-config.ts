/**
 * Gives each new connection the current database password and TLS files, so that they can be
 * rotated.
 */
import { readFileSync } from 'node:fs';
import { createSecureContext } from 'node:tls';
import type pg from 'pg';
import { decodeText } from '#runtime/text/decode-text.js';
import { secretLines } from '#runtime/text/secret-lines.js';

type Credentials = Pick<pg.ClientConfig, 'user' | 'password' | 'ssl'>;

/** A configuration whose credentials `GuardedClient` renews. */
export interface RenewableConfig extends pg.ClientConfig {
  readonly currentCredentials?: () => Credentials;
}

/**
 * Reads `url`, or else the current URL in `urlFile`, with the TLS files that it names. The last
 * valid credentials apply while the files are missing or half replaced. A URL that now names
 * another database is ignored, because connections to two databases must never be mixed.
 */
export function renewableConfig(
  url: string,
  urlFile: string | undefined,
  parse: (url: string) => pg.ClientConfig,
): RenewableConfig {
  const first = parse(url);
  let valid = { url, config: first };
  const tryUrl = (read: () => string): boolean => {
    try {
      const next = read();
      const config = requireRenewable(parse(next), first);
      valid = { url: next, config };
      return true;
    } catch {
      return false;
    }
  };
  const currentCredentials = (): Credentials => {
    if (urlFile === undefined || !tryUrl(() => urlIn(urlFile))) tryUrl(() => valid.url);
    const { user, password, ssl } = valid.config;
    return { user, password, ssl };
  };
  return { ...first, currentCredentials };
}

/** Returns `next`, or throws why it cannot replace `current`. */
export function requireRenewable(next: pg.ClientConfig, current: pg.ClientConfig): pg.ClientConfig {
  if (address(next) !== address(current)) {
    throw new Error('it names another database, which takes effect only at a restart');
  }
  // Throws if the key does not belong to the certificate.
  if (typeof next.ssl === 'object' && next.ssl.cert) createSecureContext(next.ssl);
  return next;
}

function urlIn(file: string): string {
  const [line, ...others] = secretLines(decodeText(readFileSync(file)));
  return others.length === 0 ? (line?.text ?? '') : '';
}

function address({ host, port, database }: pg.ClientConfig): string {
  return JSON.stringify([host, port, database]);
}
