/** What a masking profile consists of, and the values that its compiled parts share. */
import { CodedError } from '#runtime/failure.js';
import type { Span } from '#secrets/credential.js';

/**
 * `remove` leaves nothing of the value. `recognise` leaves an HMAC, so that equal values can be
 * correlated; a plain hash of a guessable value could be reversed.
 */
export type MaskingMode = 'remove' | 'recognise';

/** Masks a field's whole value, of any type except null. */
export interface FieldRule {
  /**
   * A name at any depth (`password`), a name suffix (`*password`), or a path from `data`
   * (`/context/user/email`, where `*` matches any one name or index). Names are compared by their
   * letters and digits only, ignoring case and, except in paths, any trailing number.
   */
  readonly field: string;
  readonly treatment: MaskingMode;
  /** Value types that cannot be secrets and stay unmasked, also inside lists and objects. */
  readonly stays?: ReadonlyArray<'boolean' | 'number'>;
}

/** A pattern whose matches are masked inside every string and every name. */
export interface PatternRule {
  /** A description for error messages. */
  readonly name: string;
  /**
   * A regular expression, with the flags `gu`. Must run in linear time: callers choose the input.
   */
  readonly pattern: string;
  readonly ignoresCase?: boolean;
  /** A faster, case-sensitive prefilter that matches every string that `pattern` matches. */
  readonly sign?: string;
  readonly treatment: MaskingMode;
}

export interface MaskingProfile {
  readonly name: string;
  readonly fields: readonly FieldRule[];
  readonly patterns: readonly PatternRule[];
  /** Finds further secrets in a string, which get an HMAC. Must run in linear time. */
  readonly locate?: (text: string) => readonly Span[];
}

/** Cache size for names and short strings. Most repeat, but callers can send any number of them. */
export const KNOWN_TEXTS_MAX = 1024;
/** Longer strings rarely repeat and are not cached. */
export const KNOWN_CHARACTERS_MAX = 64;
export const REMOVED = '[masked]';

export function invalid(why: string, cause?: unknown): CodedError {
  return new CodedError('masking_profile_invalid', `the masking profile cannot be used: ${why}`, {
    cause,
  });
}
