/**
 * Finds the secrets in a company's own formats. One search serves all prefixes and another all
 * names, and no character is read again for a further format.
 */
import { isInWord, matchAt } from './context.js';
import type { LocatedCredential } from './credential.js';
import { encodedLine } from './encodings.js';
import { ALPHABETS, isNamed, literalOf, type OwnFormat } from './own-formats.js';
import { isPlaceholder } from './randomness.js';
import { NAMED_SHAPES, QUOTE, SCHEME } from './shapes.js';

type Alphabet = OwnFormat['alphabet'];

interface FormatSearch {
  readonly pattern: RegExp;
  /** By the text that `pattern` matched, the formats that can apply there. */
  readonly formats: ReadonlyMap<string, readonly OwnFormat[]>;
}

interface CompiledFormats {
  readonly prefixes: FormatSearch | undefined;
  readonly names: FormatSearch | undefined;
}

const compiled = new WeakMap<readonly OwnFormat[], CompiledFormats>();
const RUNS = new Map(
  Object.entries(ALPHABETS).map(([name, characters]) => [
    name,
    new RegExp(`[${characters}]*`, 'y'),
  ]),
);
const SEPARATOR = new RegExp(`(?:${NAMED_SHAPES.join('|')})(?:${QUOTE})?(?:${SCHEME})?`, 'iy');
/** As an environment file has it, which a hook that guards files by their names protects. */
const PLAIN_SEPARATOR = /=(?:\\?["'])?/y;
/** Fits the longest value of a format in base64. */
const ENCODED = /[A-Za-z\d+/]{22,1368}={0,2}/y;

export function ownSecretsIn(text: string, formats: readonly OwnFormat[]): LocatedCredential[] {
  if (formats.length === 0) return [];
  const { prefixes, names } = compiled.getOrInsertComputed(formats, compile);
  return [...secretsIn(text, prefixes, prefixedAt), ...secretsIn(text, names, namedAt)];
}

function compile(formats: readonly OwnFormat[]): CompiledFormats {
  const prefixed = formats.filter((format) => !isNamed(format));
  const named = formats.filter(isNamed);
  const nameOf = ({ prefix }: OwnFormat) => prefix.slice(0, -1).toLowerCase();
  const prefixes = new Map(
    prefixed.map(({ prefix }) => [prefix, prefixed.filter((one) => prefix.startsWith(one.prefix))]),
  );
  const names = new Map(
    named.map(nameOf).map((name) => [name, named.filter((one) => name.endsWith(nameOf(one)))]),
  );
  return { prefixes: searchFor(prefixes, '', 'g'), names: searchFor(names, '(?![\\w-])', 'gi') };
}

function searchFor(
  formats: FormatSearch['formats'],
  after: string,
  flags: string,
): FormatSearch | undefined {
  if (formats.size === 0) return undefined;
  const longestFirst = [...formats.keys()].sort((one, other) => other.length - one.length);
  const pattern = new RegExp(`(?:${longestFirst.map(literalOf).join('|')})${after}`, flags);
  return { pattern, formats };
}

type Reader = (
  runs: AlphabetRuns,
  match: RegExpExecArray,
  formats: readonly OwnFormat[],
) => LocatedCredential | undefined;

/** A format's alphabet can be one class of characters, so its secrets need not look random. */
function secretsIn(
  text: string,
  search: FormatSearch | undefined,
  read: Reader,
): LocatedCredential[] {
  if (search === undefined) return [];
  const { pattern, formats } = search;
  const runs = new AlphabetRuns(text);
  const found: LocatedCredential[] = [];
  pattern.lastIndex = 0;
  for (let match = pattern.exec(text); match !== null; match = pattern.exec(text)) {
    const key = pattern.ignoreCase ? match[0].toLowerCase() : match[0];
    const secret = read(runs, match, formats.get(key) ?? []);
    if (secret === undefined) continue;
    pattern.lastIndex = secret.end;
    // A company's prefix can contain a word that marks an example, as `acme_test_` does.
    const rest = secret.value.slice(pattern.ignoreCase ? 0 : key.length);
    if (!isPlaceholder(rest) && !secret.value.includes('halos_hidden_')) found.push(secret);
  }
  return found;
}

const prefixedAt: Reader = (runs, { index: start }, formats) => {
  if (isInWord(runs.text, start)) return undefined;
  const longest = runs.longest(formats, ({ prefix }) => start + prefix.length);
  if (longest === undefined) return undefined;
  const { format, end } = longest;
  return { kind: format.name, value: runs.text.slice(start, end), start, end };
};

const namedAt: Reader = (runs, { index, 0: name }, formats) => {
  const { text } = runs;
  const nameEnd = index + name.length;
  const plain = matchAt(text, nameEnd, PLAIN_SEPARATOR)?.[0];
  const separator = matchAt(text, nameEnd, SEPARATOR)?.[0] ?? plain;
  if (separator === undefined) return undefined;
  const start = nameEnd + separator.length;
  const secret = encodedAt(text, start, formats) ?? plainAt(runs, start, formats);
  if (secret === undefined) return undefined;
  const isExact = formats.some(({ prefix }) => text.endsWith(prefix, nameEnd + 1));
  const needsContentGuard = separator !== plain || !isExact;
  return { ...secret, needsContext: true, needsContentGuard };
};

function plainAt(
  runs: AlphabetRuns,
  start: number,
  formats: readonly OwnFormat[],
): LocatedCredential | undefined {
  const longest = runs.longest(formats, () => start);
  if (longest === undefined) return undefined;
  const { format, end } = longest;
  return { kind: format.name, value: runs.text.slice(start, end), start, end };
}

/** A Kubernetes secret has the name as it is, and the value in base64. */
function encodedAt(
  text: string,
  start: number,
  formats: readonly OwnFormat[],
): LocatedCredential | undefined {
  const [written] = matchAt(text, start, ENCODED) ?? [];
  const decoded = written && encodedLine(written);
  if (written === undefined || decoded === undefined) return undefined;
  const secret = plainAt(new AlphabetRuns(decoded), 0, formats);
  return secret && { ...secret, start, end: start + written.length };
}

/** Caches where the last run of each alphabet ends, so that nested prefixes share one reading. */
class AlphabetRuns {
  private readonly last = new Map<Alphabet, { start: number; end: number }>();

  constructor(readonly text: string) {}

  /** Returns the format that reaches furthest, if each one's characters begin at `startOf` it. */
  longest(
    formats: readonly OwnFormat[],
    startOf: (format: OwnFormat) => number,
  ): { format: OwnFormat; end: number } | undefined {
    let longest: { format: OwnFormat; end: number } | undefined;
    for (const format of formats) {
      const start = startOf(format);
      const end = Math.min(this.endOf(format.alphabet, start), start + format.maxLength);
      if (end - start >= format.minLength && end > (longest?.end ?? 0)) longest = { format, end };
    }
    return longest;
  }

  private endOf(alphabet: Alphabet, start: number): number {
    const last = this.last.get(alphabet);
    if (last !== undefined && last.start <= start && start <= last.end) return last.end;
    const run = RUNS.get(alphabet);
    const end = start + ((run && matchAt(this.text, start, run))?.[0].length ?? 0);
    // A short run within a prefix must not displace the long one that follows the prefix.
    if (end > (last?.end ?? 0)) this.last.set(alphabet, { start, end });
    else if (end === last?.end) last.start = start;
    return end;
  }
}
