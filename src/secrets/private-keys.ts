/** Finds unencrypted private keys in the PEM format. */
import { allMatches } from '#runtime/text/all-matches.js';
import { CONTEXT_LENGTH } from './context.js';
import type { LocatedCredential } from './credential.js';
import { changesClassOften } from './randomness.js';

/** A search for a rare first letter is fast. */
const KEY_MARKER = 'BEGIN ';
const DASHES = '-----';
const KEY_HEADER = /^-----BEGIN (?:RSA |DSA |EC |OPENSSH |PGP )?PRIVATE KEY(?: BLOCK)?-----/;
/** A prefix of `grep` can end with a further dash. */
const KEY_FOOTER = /^-{5,6}END [A-Z ]*PRIVATE KEY(?: BLOCK)?-----/;
/** The rest of a key whose output was cut within a line. */
const KEY_CUT_LINE = /^(?:\r?\n|(?:\\+[nr])+)[A-Za-z0-9+/=]{16,}/;
/** Covers the header and two lines, even if a tool has put a path before each. */
const KEY_WINDOW_LENGTH = 800;
const KEY_LINE = /[A-Za-z0-9+/]{60,}/g;
/** A key's first line begins within this distance of its header. */
const KEY_GAP_MAX = 300;
/** The start of an OpenSSH key whose cipher is not `none`. */
const OPENSSH_WITH_PASSPHRASE = /^b3BlbnNzaC1rZXktdjEAAAAA(?!BG5vbm)/;

/** A key is known by its first two lines, whatever a tool has printed around them. */
export function privateKeysIn(text: string): LocatedCredential[] {
  const found: LocatedCredential[] = [];
  for (let at = text.indexOf(KEY_MARKER); at >= 0; at = text.indexOf(KEY_MARKER, at + 1)) {
    const start = Math.max(0, at - DASHES.length);
    const window = text.slice(start, start + KEY_WINDOW_LENGTH);
    const [header] = KEY_HEADER.exec(window) ?? [];
    if (header === undefined) continue;
    const [body = ''] = window
      .slice(header.length)
      .replace(/\\{1,8}[nr]/g, '\n')
      .split(DASHES, 1);
    const lines = allMatches(body, KEY_LINE).slice(0, 2);
    if (body.includes('ENCRYPTED') || (lines[0]?.index ?? Infinity) > KEY_GAP_MAX) continue;
    const value = lines.map(([line]) => line).join('');
    if (OPENSSH_WITH_PASSPHRASE.test(value)) continue;
    if (!changesClassOften(value)) continue;
    found.push({ kind: 'private key', value, start, end: keyEnd(text, start + header.length) });
  }
  return found;
}

/** The end of the key whose lines follow `from`: that of its footer, or else of its last line. */
function keyEnd(text: string, from: number): number {
  const dashes = text.indexOf(DASHES, from);
  const body = text.slice(from, dashes < 0 ? undefined : dashes);
  let length = 0;
  for (const { index, 0: line } of allMatches(body, KEY_LINE)) {
    if (index - length > KEY_GAP_MAX) break;
    length = index + line.length;
  }
  const [footer] = KEY_FOOTER.exec(text.slice(dashes, dashes + CONTEXT_LENGTH)) ?? [];
  // A short last line, with a prefix of its own, can lie before the footer.
  if (footer !== undefined && body.length - length <= 2 * KEY_GAP_MAX)
    return dashes + footer.length;
  const [cutLine = ''] = KEY_CUT_LINE.exec(body.slice(length, length + KEY_GAP_MAX)) ?? [];
  return from + length + cutLine.length;
}
