/** Tells random text from words and from the examples in documentation. */
import { allMatches } from '#runtime/text/all-matches.js';

const PLACEHOLDER =
  /example|sample|dummy|placeholder|redacted|halos_hidden_|[_-]test[_-]|abcdef|123456|(.)\1{7}/i;
/**
 * The short words that mark a token as an example, such as a run of the letter X. Only the letter
 * cases that people write count, because the others occur in random tokens by chance.
 */
const SHORT_PLACEHOLDER = /[Ff]ake|FAKE|[Yy]our|YOUR|xxxx|XXXX/;
/** Examples in vendors' documentation that look random. */
const DOCUMENTED = new RegExp(
  [
    '16C7e42F292c6912E7710c838347Ae178B4a',
    '1B4a2e77838347a7E420ce178F2E7c69',
    'Eby8vdM02xNOcqFlqUw',
    'SflKxwRJSMeKKF2QT4fw',
    'ac0974bec39a17e36ba4',
    '09d25e094faa6ca2',
    '550e8400-e29b-41d4',
  ].join('|'),
);
/** Random text changes between digits, capitals and small letters at least this often. */
const CLASS_CHANGES_MIN = 6;
const CLASS_CHANGE = /\d(?=[A-Za-z])|[a-z](?=[A-Z\d])|[A-Z](?=[a-z\d])/g;

/**
 * For each letter from `a` to `z`, the letters that commonly follow it. These pairs are 99% of
 * those in the words of source code and documentation, but fewer than half of those in random text.
 */
const FOLLOWERS = (
  'bcdfgiklmnprstuvwxy aeijlorsuy acehiklorstuy adegilmorsuy abcdefghijlmnopqrstuvwxy aefilortuy ' +
  'aeghilnorstu aeiortu abcdefgklmnoprstvxz eos aeilnsu adefiloprstuvy abeilmopsu ' +
  'acdefgiklmnoprstuvy abcdefgiklmnoprstuvwx adehiloprstuy u acdefgiklmnoprstuvwy ' +
  'acehiklmopstuwy acdefghiloprstuwy abcdefgilmnprst aeio aehinors aceipt aeinopst e'
).split(' ');
const LETTER_A = 'a'.charCodeAt(0);
/** A compound word has a rare pair of letters where its parts meet. */
const RARE_PAIR_SHARE_MAX = 0.2;
/** Capitals count as a word only where a name would have them, as in `DB_HOST` and `HTTPServer`. */
const LETTERS = /[A-Z]?[a-z]{3,}|[A-Z][a-z]{2}|(?<![A-Za-z\d])[A-Z]{3,}(?![a-z])/g;
const LONG_LETTERS = /[A-Z][a-z]{6,}/g;

export function looksRandom(value: string): boolean {
  return changesClassOften(value) && !isExample(value);
}

export function isExample(value: string): boolean {
  return isPlaceholder(value) || DOCUMENTED.test(value);
}

export function isPlaceholder(value: string): boolean {
  return PLACEHOLDER.test(value) || SHORT_PLACEHOLDER.test(value);
}

export function changesClassOften(value: string, countMin = CLASS_CHANGES_MIN): boolean {
  CLASS_CHANGE.lastIndex = 0;
  let count = 0;
  while (count < countMin && CLASS_CHANGE.test(value)) count += 1;
  return count >= countMin;
}

/** The share of a text's characters that belong to words, from 0 to 1. */
export function wordShareOf(text: string): number {
  const words = allMatches(text, LETTERS).filter(([letters]) => isWord(letters.toLowerCase()));
  return words.reduce((length, [word]) => length + word.length, 0) / text.length;
}

/** Whether the text has a long word with a capital, as the names of types have. */
export function hasLongWord(text: string): boolean {
  return allMatches(text, LONG_LETTERS).some(([word]) => rarePairsIn(word.toLowerCase()) === 0);
}

function isWord(letters: string): boolean {
  return rarePairsIn(letters) <= RARE_PAIR_SHARE_MAX * letters.length;
}

function rarePairsIn(letters: string): number {
  let rareCount = 0;
  for (let at = 1; at < letters.length; at += 1) {
    const followers = FOLLOWERS[letters.charCodeAt(at - 1) - LETTER_A];
    if (!followers?.includes(letters.charAt(at))) rareCount += 1;
  }
  return rareCount;
}
