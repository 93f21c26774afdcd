/**
 * Replaces the secrets in the text that a client wrote into a request. Pure.
 *
 * Prompt caches and thinking signatures need each call to repeat the bytes of the previous one. So
 * the replacement of a text depends only on that text and those before it, never on a later one.
 */

import { placeholderOf, shortPlaceholderOf } from '#coding-agents/hooks/secret-placeholder.js';
import {
  type Credential,
  findCredentials,
  type LocatedCredential,
  locateCredentials,
} from '#secrets/credentials.js';
import type { OwnFormat } from '#secrets/own-formats.js';
import type { JsonObject } from '../http/json-object.js';
import { type Replacement, type StringEdit, withEditedStrings } from '../http/json-strings.js';
import { CALL_FINDINGS_MAX, type FoundSecret, foundSecret } from './found-secret.js';
import { instructionsOf, settingsOf, turnsOf } from './turns.js';

/** The most text scanned in one call, which bounds its time: twice the largest context window. */
const TEXT_LENGTH_MAX = 8 * 1024 * 1024;
/**
 * How many placeholders in one text explain themselves. The rest are short, to limit its growth.
 */
const EXPLAINED_MAX = 10;
/**
 * The most passwords that are also hidden where they recur. Each costs a search of every later
 * text. Secret variables have a separate limit of this size, because one file can have dozens.
 */
const PASSWORDS_MAX = 32;
/** The length of the suffix by which a secret is searched for, because private keys begin alike. */
const PROBE_LENGTH = 40;

export interface RedactedBody {
  /** The body with placeholders; the same buffer if nothing was found. */
  readonly bytes: Buffer;
  /** The secrets to report. A secret that `bytes` still has elsewhere is not `hidden`. */
  readonly secrets: readonly FoundSecret[];
  /** Bytes of text within and beyond the limit. */
  readonly scanned: number;
  readonly skipped: number;
}

/** The place in which a secret stays, or else the first in which it was replaced. */
interface Occurrence extends Credential {
  /** The text that was replaced, which can be an encoding of `value`. */
  readonly written: string;
  readonly source: string | undefined;
}

/**
 * Scans each text in order, and replaces its secrets with placeholders that contain `tag`. A
 * password that only its context reveals, as in a URL, is also replaced wherever it recurs later. A
 * secret in a text that must stay unchanged is only reported.
 */
export function hideSecrets(
  body: JsonObject,
  tag: string,
  formats: readonly OwnFormat[] = [],
): RedactedBody {
  const edits: StringEdit[] = [];
  const occurrences = new Map<string, Occurrence>();
  const passwords = new Map<string, LocatedCredential>();
  const variables = new Map<string, LocatedCredential>();
  let scanned = 0;
  let skipped = 0;
  const conversation = turnsOf(body, true).flatMap(({ inputs }) => inputs);
  for (const input of [...instructionsOf(body), ...conversation, ...settingsOf(body)]) {
    const text = input.text.slice(0, TEXT_LENGTH_MAX - scanned);
    scanned += text.length;
    skipped += input.text.length - text.length;
    const found = locateCredentials(text, formats);
    for (const one of found) {
      if (!occurrences.has(one.value) || input.isUnchanged) {
        const written = text.slice(one.start, one.end);
        occurrences.set(one.value, { written, source: input.source, ...one });
      }
      const recurring = one.isVariable ? variables : passwords;
      if (one.needsContext && recurring.size < PASSWORDS_MAX) recurring.set(one.value, one);
    }
    if (input.isUnchanged) continue;
    for (const password of passwords.values()) addOccurrences(text, password, found);
    for (const variable of variables.values()) addOccurrences(text, variable, found);
    if (found.length > 0) edits.push({ replacements: replacementsOf(found, tag), ...input });
  }
  const bytes = edits.length === 0 ? body.bytes : withEditedStrings(body, edits);
  return { bytes, secrets: reported(occurrences, bytes, formats), scanned, skipped };
}

/**
 * Returns the secrets to report. One counts as `hidden` only if the body no longer has it: the
 * model's own output can have a secret too, and is forwarded unchanged.
 */
function reported(
  occurrences: ReadonlyMap<string, Occurrence>,
  bytes: Buffer,
  formats: readonly OwnFormat[],
): FoundSecret[] {
  const all = [...occurrences.values()];
  const newest = all.slice(-CALL_FINDINGS_MAX);
  // One scan finds the older secrets that are forwarded, which cannot each be searched for.
  const remaining =
    all.length > newest.length
      ? findCredentials(bytes.toString('latin1', 0, TEXT_LENGTH_MAX), CALL_FINDINGS_MAX, formats)
      : [];
  const older = remaining.flatMap(({ value }) => occurrences.get(value) ?? []);
  return [...new Set([...older, ...newest])].map((one) => {
    const isForwarded = probesOf(one).some((probe) => bytes.includes(probe, 0, 'latin1'));
    const secret = foundSecret(one, one.source);
    return isForwarded ? secret : { hidden: true, ...secret };
  });
}

/**
 * Returns the texts that show a secret in the body. A private key's written form is not one of
 * them, because it ends with a footer that other keys share.
 */
function probesOf({ value, written }: Occurrence): string[] {
  const isEncoded = written !== value && !written.startsWith('-----');
  return [value.slice(-PROBE_LENGTH), ...(isEncoded ? [written] : [])];
}

/** Adds each place of a password to `found`. One from a URL often recurs, as in `DB_PASSWORD=`. */
function addOccurrences(
  text: string,
  { kind, value }: Credential,
  found: LocatedCredential[],
): void {
  for (let at = text.indexOf(value); at >= 0; at = text.indexOf(value, at + value.length)) {
    found.push({ kind, value, start: at, end: at + value.length });
  }
}

/**
 * Returns the placeholders to insert. Overlapping secrets share one, with the kind of the first.
 */
function replacementsOf(found: LocatedCredential[], tag: string): Replacement[] {
  const replacements: { start: number; end: number; text: string }[] = [];
  for (const { kind, start, end } of found.sort((one, other) => one.start - other.start)) {
    const last = replacements.at(-1);
    if (last !== undefined && start < last.end) {
      last.end = Math.max(last.end, end);
    } else {
      const isExplained = replacements.length < EXPLAINED_MAX;
      const text = isExplained ? placeholderOf(kind, tag) : shortPlaceholderOf(tag);
      replacements.push({ start, end, text });
    }
  }
  return replacements;
}
