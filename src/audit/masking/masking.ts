/**
 * Masking replaces secrets before anything is stored, hashed or logged
 * (`docs/reference/audit-format.md`, "Events and masking"). A profile lists fields and patterns.
 * Only location and format determine what is masked, never a caller-chosen value: otherwise a
 * request could hide its own action by repeating it as a “password”.
 */

import { createHmac } from 'node:crypto';
import { BoundedCache } from '#runtime/collections/bounded-cache.js';
import { allMatches } from '#runtime/text/all-matches.js';
import type { Json } from '../format/canonical-json.js';
import { MASK_PREFIX } from '../format/format.js';
import { prepareFields, ValuePath } from './fields.js';
import { rangesOf, uncovered } from './located.js';
import { compile, prefiltersOf, type Range } from './patterns.js';
import {
  invalid,
  KNOWN_CHARACTERS_MAX,
  KNOWN_TEXTS_MAX,
  type MaskingMode,
  type MaskingProfile,
  REMOVED,
} from './profile.js';
import { Walk } from './walk.js';

/** The HMAC key. It is derived from the signing key, so every replica has it. */
export interface MaskingKey {
  readonly keyId: string;
  readonly secret: Uint8Array;
}

export interface Masked {
  readonly value: Json;
  /** JSON pointers (RFC 6901) to the changed values, in document order. */
  readonly pointers: readonly string[];
}

/** A compiled profile. */
export interface Masking {
  readonly profile: string;
  /**
   * Masks the value at `/<name>` of an event. Lone surrogates become U+FFFD, so that no caller's
   * string can prevent an audit record. Throws `evidence_invalid` for a value that is not JSON or
   * nests too deeply.
   */
  mask(value: unknown, name: string): Masked;
  /**
   * Where the profile finds secrets. The ranges can overlap. `isStrict` leaves out the patterns,
   * which also match values that only may be secrets.
   */
  readonly matchesIn: (text: string, isStrict?: boolean) => readonly Range[];
  /** The replacement by which a secret can be recognized. */
  readonly maskOf: (secret: string) => string;
}

/** The `Keyring.derive` label of the HMAC key. */
export const MASKING_LABEL = 'evidence-masking';
/** Bounded because every rule is tried on every name or string. */
const FIELDS_MAX = 256;
const PATTERNS_MAX = 64;
/** 128 bits identify a value and keep the record short. */
const MAC_DIGITS = 32;

/**
 * Throws `masking_profile_invalid`, naming the rule. `key` is `Keyring.derive(MASKING_LABEL)` or
 * equivalent.
 */
export function prepareMasking(profile: MaskingProfile, key: MaskingKey): Masking {
  if (profile.fields.length > FIELDS_MAX) throw invalid(`more than ${FIELDS_MAX} fields`);
  if (profile.patterns.length > PATTERNS_MAX) throw invalid(`more than ${PATTERNS_MAX} patterns`);
  const fields = prepareFields(profile.fields);
  const patterns = profile.patterns.map((rule) => ({
    expression: compile(rule),
    treatment: rule.treatment,
  }));
  const replacement = (treatment: MaskingMode, text: string): string =>
    treatment === 'remove' ? REMOVED : `[hmac-sha256:${key.keyId}:${macOf(key.secret, text)}]`;
  const prefilters = prefiltersOf(profile.patterns);
  const clean = new BoundedCache<string, true>(KNOWN_TEXTS_MAX);
  const mayMatch = (text: string): boolean => prefilters.some((sign) => sign.test(text));
  const patternsIn = (text: string): Range[] => {
    if (!mayMatch(text)) return [];
    const matches = patterns.flatMap(({ expression }) => allMatches(text, expression));
    return matches.map(({ 0: match, index }) => [index, index + match.length]);
  };
  const locatedIn = (text: string): Range[] => rangesOf(profile.locate?.(text) ?? []);
  // A secret that a pattern masks whole is left to it, so that it has one mask in all releases.
  const maskLocated = (text: string, located: readonly Range[]): string => {
    let masked = '';
    let at = 0;
    for (const [start, end] of uncovered(located, patternsIn(text))) {
      masked += text.slice(at, start) + replacement('recognise', text.slice(start, end));
      at = end;
    }
    return masked + text.slice(at);
  };
  const maskText = (text: string): string => {
    if (clean.has(text)) return text;
    let masked = text.toWellFormed();
    const located = locatedIn(masked);
    if (located.length > 0) masked = maskLocated(masked, located);
    else if (!mayMatch(masked)) {
      if (masked.length <= KNOWN_CHARACTERS_MAX) clean.set(masked, true);
      return masked;
    }
    for (const { expression, treatment } of patterns) {
      masked = masked.replace(expression, (match) => replacement(treatment, match));
    }
    return masked;
  };
  return {
    profile: profile.name,
    matchesIn: (text, isStrict = false) => {
      if (isStrict) return locatedIn(text);
      const matches = patternsIn(text);
      return matches.concat(uncovered(locatedIn(text), matches));
    },
    maskOf: (secret) => replacement('recognise', secret),
    mask: (value, name) => {
      const walk = new Walk(fields, maskText, replacement);
      const masked = walk.maskValue(value, new ValuePath(undefined, name));
      return { value: masked, pointers: [...walk.pointers] };
    },
  };
}

function macOf(secret: Uint8Array, text: string): string {
  const mac = createHmac('sha256', secret).update(MASK_PREFIX).update(text).digest('hex');
  return mac.slice(0, MAC_DIGITS);
}
