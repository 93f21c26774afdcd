/**
 * Caches the digests of texts in which the recognizer found nothing. Clients resend the whole
 * conversation with each call, and hashing a text takes a fraction of the time of scanning it.
 */
import { hash } from 'node:crypto';
import { RecentMap } from '#runtime/collections/recent-map.js';
import { type LocatedCredential, locateCredentials } from '#secrets/credentials.js';
import type { OwnFormat } from '#secrets/own-formats.js';

/** A shorter text is scanned about as quickly as it is looked up. */
const CACHED_LENGTH_MIN = 400;
/** The digests take about 10 MB when the cache is full. */
const DIGESTS_KEPT = 50_000;

export type Locate = (text: string) => readonly LocatedCredential[];

export class CleanTexts {
  /** By a text's digest, the digest of the formats with which it was scanned. */
  private readonly formatsByText = new RecentMap<string, string>(DIGESTS_KEPT);

  /** Returns the recognizer for one call, which skips the texts that are known to be clean. */
  locator(formats: readonly OwnFormat[] = []): Locate {
    const formatsDigest = hash('sha256', JSON.stringify(formats), 'base64');
    return (text) => {
      if (text.length < CACHED_LENGTH_MIN) return locateCredentials(text, formats);
      const digest = hash('sha256', text, 'base64');
      if (this.formatsByText.get(digest) === formatsDigest) return [];
      const found = locateCredentials(text, formats);
      if (found.length === 0) this.formatsByText.set(digest, formatsDigest);
      return found;
    };
  }
}
