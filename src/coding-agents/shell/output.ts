/**
 * Tells whether what a POSIX command outputs or reads reaches the model, for the facts `printed`
 * and `environment`. `cat .env` shows a file to the model, but `grep -q KEY .env` does not.
 */
import type { Command, CommandNode } from 'unbash';
import type { Text } from '../hooks/files.js';

const SEARCHERS = new Set('grep egrep fgrep rg ag findstr'.split(' '));
/** Programs that copy their input to their output, in whole or in part. */
const PRINTERS = new Set([
  ...SEARCHERS,
  ...'cat tac bat head tail less more nl od xxd hexdump strings base64 diff column'.split(' '),
  ...'sed gsed awk gawk jq yq cut sort uniq tr tee paste rev fold'.split(' '),
]);
const ECHOES = new Set(['echo', 'printf']);
const SECRET_NAME =
  /(?:^|_)(?:APIKEY|TOKEN|SECRET|PASS(?:WORD|WD)?|PAT|CREDENTIALS|DATABASE_URL|KEY)$|PGPASSWORD/;
const HARMLESS_NAME =
  /(?:PATH|HOME|DIR|ROOT|SHELL|TERM|TTY|COLOR|LANG|EDITOR|VERSION|ENV)$|^(?:LC|GO|GIT|XDG|CI)_?$/i;
/**
 * Matches an expansion that shows a whole value. Not `${NAME:+set}` or `${#NAME}`, which show no
 * value, nor a part such as `${NAME:0:4}`.
 */
const SHOWN_VARIABLE = /\$(?:(\w+)|\{(\w+)(?:\}|:?[-=?]))/g;

/** Whether the program shows the content of its files and input. */
export function printsInput(program: string, args: readonly Pick<Text, 'value'>[]): boolean {
  if (!PRINTERS.has(program)) return false;
  const text = args.map(({ value }) => value).join(' ');
  if (SEARCHERS.has(program))
    return !/(?:^| )(?:-[a-zA-Z]*[qclL]|--(?:quiet|count|files))/.test(text);
  // These are the usual ways to list the names in a `.env` file without their values.
  if (program === 'cut') return !/-f ?1(?: |$)/.test(text);
  if (program.endsWith('awk')) return !/\{ ?print \$1 ?\}/.test(text);
  if (program.endsWith('sed')) return !/(?:^| )(?:-[a-zE]*i|--in-place)|=\)?\.[*+]/.test(text);
  return !(program === 'jq' && /\bkeys\b/.test(text));
}

/** Whether the output of a substitution or redirection in this command is shown in turn. */
export function showsArguments({ name, args }: Command): boolean {
  return ECHOES.has(name?.value ?? '') || printsInput(name?.value ?? '', wordsOf(args));
}

/** Whether a later part of a pipeline shows what it gets. */
export function passesOn(node: CommandNode): boolean {
  if (node.type !== 'Command') return !isRedirected(node);
  return printsInput(node.name?.value ?? '', wordsOf(node.args)) && !isRedirected(node);
}

/** Whether the command is a search only for variables such as `PATH`, which hold no secret. */
export function selectsNoSecrets(node: CommandNode): boolean {
  if (node.type !== 'Command' || !SEARCHERS.has(node.name?.value ?? '')) return false;
  const words = wordsOf(node.args).map(({ value }) => value);
  if (words.some((word) => /^-[a-zA-Z]*v/.test(word))) return false;
  const names = words.flatMap((word) => (word.startsWith('-') ? [] : (word.match(/\w+/g) ?? [])));
  return areHarmlessNames(names);
}

export function areHarmlessNames(names: readonly string[]): boolean {
  return names.length > 0 && names.every((name) => HARMLESS_NAME.test(name));
}

/** Whether the command's standard output goes to a file. */
export function isRedirected(node: CommandNode): boolean {
  if (node.type !== 'Command' && node.type !== 'Redirected') return false;
  return node.redirects.some((one) => {
    if (one.type !== 'Redirect' || !/^&?>[>|]?$/.test(one.operator)) return false;
    const isOutput = one.descriptor?.type !== 'FileDescriptor' || one.descriptor.value === 1;
    return isOutput && !/^\/dev\/(?:std|tty)/.test(one.target?.value ?? '');
  });
}

/** Whether the command outputs all environment variables, or one whose name suggests a secret. */
export function outputsEnvironment(program: string, args: readonly Text[]): boolean {
  if (ECHOES.has(program)) {
    const shown = args.flatMap((arg) =>
      arg.computed ? [...arg.value.matchAll(SHOWN_VARIABLE)] : [],
    );
    return shown.some(([, plain, braced]) => SECRET_NAME.test(plain ?? braced ?? ''));
  }
  if (program === 'printenv' && args.some(({ value }) => SECRET_NAME.test(value))) return true;
  if (program === 'set') return args.length === 0;
  const listsAll = args.every(({ value }) => /^-[0px]+$/.test(value));
  return listsAll && ['env', 'printenv', 'export', 'declare'].includes(program);
}

function wordsOf(args: Command['args']): Pick<Text, 'value'>[] {
  return args.map((arg) => ({ value: arg.type === 'Word' ? arg.value : arg.text }));
}
