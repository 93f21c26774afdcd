/** Finds the arguments of one simple command that are secrets because of their position. */
import { type Usage, usagesOf } from './secret-programs.js';
import { isPath, isRandom, isSecret } from './secret-values.js';

/** The word at `index` is a secret from `offset` to its end. */
export interface SecretArgument {
  readonly index: number;
  readonly offset: number;
}

export interface SecretArguments {
  readonly found: readonly SecretArgument[];
  /** Whether the command reads a secret from standard input. */
  readonly readsSecret: boolean;
}

/** These run no other program, so a program's name among their arguments is only a name. */
const PLAIN_PROGRAMS = new Set(
  'cat cd chmod chown cp git grep ls mkdir mv ps rg rm rmdir rsync scp tar touch'.split(' '),
);
/** In `docker exec mongo mkdir -p …`, `mongo` is a container, and its options end here. */
const OTHER_PROGRAMS = new Set([...PLAIN_PROGRAMS, 'bash', 'find', 'sh', 'ssh']);
const PORT = /^(?:\d{1,5}|(?:[\d.]{1,15}:){1,2}\d{1,5}(?:\/\w{3})?)$/;
const INPUT_OPTION =
  /^--(?:(?:password|token|secret|key)-stdin|with-(?:token|api-key)|passphrase-fd)/;
const SETS = /^(?:set|config|setenv|setx|env:set)$/i;
/** As a word of its own, these name a kind of object: `kubectl set … secret NAME`. */
const NOUN = /^(?:secret|credentials?)$/;
/** With these, `--secret` is followed by a name. */
const NAMES_SECRETS = /^(?:pulumi|gcloud|build|buildx)$/;
/** What follows the name in SQL's `SET PASSWORD FOR … = …`, and is not its value. */
const SQL_SYNTAX = /^(?:for|=)$/i;
const OPERAND_RANGES = { first: [0, 1], second: [1, 2], last: [-1], all: [0] } as const;

/** In lowercase, because PowerShell and the file systems of macOS and Windows ignore case. */
export function programOf(word: string): string {
  return word
    .slice(word.lastIndexOf('/') + 1)
    .toLowerCase()
    .replace(/\.exe$/, '');
}

/**
 * A program counts anywhere in the command, so that no list of wrappers is needed. Each is looked
 * at twice at most, which keeps the time linear. `programs` has each word as a program's name.
 */
export function secretArguments(
  words: readonly string[],
  programs: readonly string[],
): SecretArguments {
  const found = namedArguments(words);
  let readsSecret = words.some((word) => INPUT_OPTION.test(word));
  const first = words.findIndex((word) => !/^\w+=|^sudo$/.test(word));
  const isPlain = PLAIN_PROGRAMS.has(programOf(words[first] ?? ''));
  const lastIndexes = new Map(programs.map((program, index) => [program, index]));
  const seen = new Set<string>();
  for (const [index, program] of programs.entries()) {
    if (isPlain && index >= first) break;
    if (seen.has(program) && lastIndexes.get(program) !== index) continue;
    seen.add(program);
    for (const usage of usagesOf(program)) {
      const start = startOf(usage, words, index);
      if (start === undefined) continue;
      readsSecret ||= usage.input === true;
      const mayBeName = index > first && !usage.after && !usage.isWrapper;
      for (const one of argumentsOf(usage, words, start, mayBeName)) found.push(one);
    }
  }
  return { found, readsSecret };
}

/** Values that follow a secret's name: `--api-key …`, or `config set auth.token …`. */
function namedArguments(words: readonly string[]): SecretArgument[] {
  const setsAt = words.findIndex((word) => SETS.test(word));
  const namesSecrets = words.some((word) => NAMES_SECRETS.test(word));
  return words.flatMap((value, index) => {
    const name = words[index - 1] ?? '';
    const isOption = /^--?[A-Za-z][\w.-]+$/.test(name) && !/^(?:env|file|fd):|^stdin$/.test(value);
    const isSetting = setsAt >= 0 && index > setsAt + 1 && !/[\s=]/.test(name) && !NOUN.test(name);
    const isValue = (isOption || isSetting) && (!value.startsWith('-') || isRandom(value));
    if (name === '--secret' && namesSecrets) return [];
    if (!isValue || SQL_SYNTAX.test(value) || !isSecret(name, value)) return [];
    return { index, offset: value.startsWith('pass:') ? 'pass:'.length : 0 };
  });
}

/** The index of the first word that the usage applies to, if it applies. */
function startOf(
  { after, needs }: Usage,
  words: readonly string[],
  at: number,
): number | undefined {
  if (needs !== undefined && !words.some((word) => needs.test(word))) return undefined;
  if (after === undefined) return at + 1;
  const index = words.findIndex((word, each) => each > at && after.test(word));
  return index < 0 ? undefined : index + 1;
}

/** `mayBeName`: the program's name may be that of a host or a container instead. */
function argumentsOf(
  usage: Usage,
  words: readonly string[],
  start: number,
  mayBeName: boolean,
): SecretArgument[] {
  const values: SecretArgument[] = [];
  const operands: SecretArgument[] = [];
  const valued = usage.valued?.split(' ') ?? [];
  for (let index = start; index < words.length; index += 1) {
    const word = words[index] ?? '';
    const offset = valueOffset(usage, word);
    if (offset === word.length) {
      index += 1;
      if (!words[index]?.startsWith('--')) values.push({ index, offset: 0 });
    } else if (offset !== undefined) values.push({ index, offset });
    else if (valued.includes(word)) index += 1;
    else if (!word.startsWith('-')) {
      const isOther = mayBeName && OTHER_PROGRAMS.has(word) && !words[index - 1]?.startsWith('-');
      if (usage.isWrapper || isOther) break;
      operands.push({ index, offset: 0 });
    }
  }
  const chosen = usage.operands ? operands.slice(...OPERAND_RANGES[usage.operands]) : [];
  const hasSsh = words.includes('ssh');
  return [...values, ...chosen].flatMap(({ index, offset }) => {
    const value = words[index]?.slice(offset) ?? '';
    const prefix = usage.prefix === undefined ? '' : usage.prefix.exec(value)?.[0];
    const isPort = PORT.test(value) && (value.includes(':') || hasSsh);
    if (prefix === undefined || (mayBeName && (isPort || isPath(value)))) return [];
    // `NAME=@FILE` and `NAME=-` say where the secret is.
    if (prefix.endsWith('=') && /^(?:@[\w./~-]+|-)$/.test(value.slice(prefix.length))) return [];
    return { index, offset: offset + prefix.length };
  });
}

/** Where the value starts if the word is a secret option; the word's length if it is the next. */
function valueOffset({ options, attached, flags = '' }: Usage, word: string): number | undefined {
  let letterAt = 1;
  while (letterAt < word.length && flags.includes(word.charAt(letterAt))) letterAt += 1;
  for (const option of (options ?? attached)?.split(' ') ?? []) {
    const isShort = option.length === 2 && word[0] === '-' && word[letterAt] === option[1];
    if (attached !== undefined) {
      const offset = word.startsWith(option) ? option.length : isShort ? letterAt + 1 : Infinity;
      if (offset < word.length) return offset;
    } else if (word === option) return word.length;
    else if (word.startsWith(`${option}=`) && word.length > option.length + 1) {
      return option.length + 1;
    } else if (isShort && !/^-key|^-kdf|^-password$/.test(word)) return letterAt + 1;
  }
  return undefined;
}
