/**
 * Finds real credentials in arbitrary text, for the gateway, the hook and the audit log. A finding
 * interrupts a user and hides text from a model, so ordinary code must yield none.
 *
 * A secret is recognized by its form, such as an issuer's prefix, or by its place and its value.
 * `shapes.ts` lists the places, and `secret-values.ts` evaluates the values. Each search passes
 * over the text once and looks a bounded distance around a match, so the scan takes linear time.
 */

import { type Credential, type LocatedCredential, SECRET_LENGTH_MIN } from './credential.js';
import { decodedText } from './encodings.js';
import { namedSecretsIn } from './named-secrets.js';
import type { OwnFormat } from './own-formats.js';
import { ownSecretsIn } from './own-secrets.js';
import { plainTextOf } from './plain-text.js';
import { positionalSecretsIn } from './positional-secrets.js';
import { privateKeysIn } from './private-keys.js';
import { encodedAwsSecrets, tokensIn } from './tokens.js';
import { urlSecretsIn } from './url-secrets.js';

export { type Credential, type LocatedCredential, SECRET_LENGTH_MIN } from './credential.js';

/** Returns the first `countMax` different credentials. */
export function findCredentials(
  text: string,
  countMax: number,
  formats: readonly OwnFormat[] = [],
): Credential[] {
  const found = new Map<string, Credential>();
  for (const { kind, value } of locateCredentials(text, formats)) {
    if (!found.has(value)) found.set(value, { kind, value });
    if (found.size >= countMax) break;
  }
  return [...found.values()];
}

/** Returns every occurrence, with the most specific kinds first. Occurrences can overlap. */
export function locateCredentials(
  text: string,
  formats: readonly OwnFormat[] = [],
): LocatedCredential[] {
  if (text.length < SECRET_LENGTH_MIN) return [];
  const plain = plainTextOf(text);
  if (plain === undefined) return withoutRepeats(credentialsIn(text, formats, true));
  const found = credentialsIn(plain.text, formats, true);
  const placed = found.map((one) => ({ ...one, ...plain.spanOf(one) }));
  // A color can be all that separates a token from the word before it.
  return withoutRepeats(placed.concat(ownSecretsIn(text, formats), tokensIn(text).tokens));
}

function credentialsIn(
  text: string,
  formats: readonly OwnFormat[],
  decodes: boolean,
): LocatedCredential[] {
  const { tokens, encoded } = tokensIn(text);
  const found = ownSecretsIn(text, formats).concat(tokens);
  for (const { start, end } of decodes ? encoded : []) {
    const decoded = decodedText(text.slice(start, end));
    const inner = credentialsIn(decoded, formats, false);
    // Each credential in a base64 value has the position of the whole value.
    for (const one of [...encodedAwsSecrets(text, start, decoded), ...withoutRepeats(inner)]) {
      found.push({ ...one, start, end });
    }
  }
  return found.concat(
    privateKeysIn(text),
    urlSecretsIn(text),
    positionalSecretsIn(text),
    namedSecretsIn(text),
  );
}

/**
 * Several searches can find one secret, as they do a token in a variable. The first keeps it, since
 * its kind is more specific, unless only a later one lets every guarded agent have it hidden.
 */
function withoutRepeats(found: LocatedCredential[]): LocatedCredential[] {
  if (found.length < 2) return found;
  const kept = new Set<LocatedCredential>();
  const lastByStart = new Map<number, LocatedCredential>();
  for (const one of found) {
    const other = lastByStart.get(one.start);
    if (other !== undefined && isRepeat(one, other)) {
      if (one.needsContentGuard || !other.needsContentGuard) continue;
      kept.delete(other);
    }
    kept.add(one);
    lastByStart.set(one.start, one);
  }
  return withOneKindEach([...kept]);
}

/** A secret that occurs in several places has one kind, preferably of its plainest place. */
function withOneKindEach(found: readonly LocatedCredential[]): LocatedCredential[] {
  const kinds = new Map<string, string>();
  for (const one of found) if (!one.needsContentGuard) kinds.getOrInsert(one.value, one.kind);
  return found.map((one) => {
    const kind = kinds.getOrInsert(one.value, one.kind);
    return kind === one.kind ? one : { ...one, kind };
  });
}

/** The secrets within one base64 value share its position, but are no repeats of each other. */
function isRepeat(later: LocatedCredential, earlier: LocatedCredential): boolean {
  if (later.end > earlier.end) return false;
  return later.value.includes(earlier.value) || later.value.length === later.end - later.start;
}
