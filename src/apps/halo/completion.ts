/**
 * `halo completion`: scripts for bash, zsh and fish, generated from the declared commands.
 *
 * The command tree is flattened into one `CommandCompletions` per command. Each script embeds that
 * list, follows the typed words to the deepest command that they name, and offers its subcommands
 * or options. In the scripts, `place` is the path of that command.
 */
import { Argument, type Command } from 'commander';
import type { CommandSpec } from '#command-line/program/command.js';
import type { Console } from '#command-line/program/console.js';

/** A word that the shell suggests, with its help text. */
type Offer = readonly [word: string, description: string];

/** A command, with what can follow it. */
interface CommandCompletions {
  /** Such as `halo devices show`. */
  readonly path: string;
  /** Subcommands, or the values of the first argument. */
  readonly words: readonly Offer[];
  readonly options: readonly Offer[];
}

/** The declarations behind the commands, which Commander does not keep. */
export type Specs = Pick<WeakMap<Command, CommandSpec>, 'get'>;

const SCRIPTS = { bash: bashScript, zsh: zshScript, fish: fishScript };

export function declareCompletion(program: Command, console: Console, specs: Specs): void {
  program
    .command('completion')
    .description('Print the completion script for bash, zsh or fish')
    .addArgument(new Argument('<shell>', 'The shell').choices(Object.keys(SCRIPTS)))
    .action((shell: keyof typeof SCRIPTS) => {
      console.out(
        `${SCRIPTS[shell](listCompletions(program, program.name(), specs)).join('\n')}\n`,
      );
    });
}

/** Returns the completions of a command and of all commands below it. */
function listCompletions(command: Command, path: string, specs: Specs): CommandCompletions[] {
  const { commands, registeredArguments } = command;
  const values = specs.get(command)?.firstWords ?? registeredArguments[0]?.argChoices ?? [];
  // `halo devices --user ann` is short for `halo devices list --user ann`.
  const optionOwner = commands.find((one) => specs.get(one)?.isDefault) ?? command;
  const options = optionOwner.createHelp().visibleOptions(optionOwner);
  const completions: CommandCompletions = {
    path,
    words: [
      ...commands.map((one): Offer => [one.name(), one.description()]),
      ...values.map((value): Offer => [value, '']),
    ],
    options: options.flatMap(({ long, description }) =>
      long ? [[long, description] as const] : [],
    ),
  };
  return [
    completions,
    ...commands.flatMap((one) => listCompletions(one, `${path} ${one.name()}`, specs)),
  ];
}

const quoted = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`;
const fishQuoted = (text: string): string => `'${text.replaceAll(/['\\]/g, '\\$&')}'`;

/**
 * Writes `_halo_offers`, which sets `offers` and `flags` for a command, or fails for an unknown
 * one.
 */
function offersFunction(
  commands: readonly CommandCompletions[],
  itemOf: (offer: Offer) => string,
): string[] {
  const list = (offers: readonly Offer[]): string => `(${offers.map(itemOf).join(' ')})`;
  return [
    '_halo_offers() {',
    '  case $1 in',
    ...commands.map(({ path, words, options }) => {
      return `    ${quoted(path)}) offers=${list(words)}; flags=${list(options)} ;;`;
    }),
    '    *) return 1 ;;',
    '  esac',
    '}',
  ];
}

/** Writes the bash script. Where it offers nothing, bash completes file names. */
function bashScript(commands: readonly CommandCompletions[]): string[] {
  return [
    ...offersFunction(commands, ([word]) => word),
    '_halo() {',
    `  local place=halo at=1 typed=\${COMP_WORDS[COMP_CWORD]} offers flags`,
    '  _halo_offers halo',
    `  while ((at < COMP_CWORD)) && _halo_offers "$place \${COMP_WORDS[at]}"; do`,
    `    place+=" \${COMP_WORDS[at]}"`,
    '    at=$((at + 1))',
    '  done',
    '  COMPREPLY=()',
    '  if [[ $typed == -* ]]; then',
    `    COMPREPLY=($(compgen -W "\${flags[*]}" -- "$typed"))`,
    '  elif ((at == COMP_CWORD)); then',
    `    COMPREPLY=($(compgen -W "\${offers[*]}" -- "$typed"))`,
    '  fi',
    '}',
    'complete -o default -F _halo halo',
  ];
}

/** Writes the zsh script, which works when it is sourced, and as the file `_halo` in `fpath`. */
function zshScript(commands: readonly CommandCompletions[]): string[] {
  return [
    '#compdef halo',
    ...offersFunction(commands, ([word, about]) =>
      quoted(about === '' ? word : `${word}:${about}`),
    ),
    '_halo() {',
    '  local place=halo at=2',
    '  local -a offers flags',
    '  _halo_offers halo',
    '  while ((at < CURRENT)) && _halo_offers "$place $words[at]"; do',
    '    place+=" $words[at]"',
    '    at=$((at + 1))',
    '  done',
    '  if [[ $PREFIX == -* ]]; then',
    '    _describe option flags',
    '  elif ((at == CURRENT && $#offers)); then',
    '    _describe command offers',
    '  else',
    '    _files',
    '  fi',
    '}',
    'if [[ $funcstack[1] == _halo ]]; then _halo "$@"; else compdef _halo halo; fi',
  ];
}

function fishScript(commands: readonly CommandCompletions[]): string[] {
  const lines = commands.flatMap(({ path, words, options }) => {
    const start = (test: string): string => `complete -c halo -n '${test} "${path}"'`;
    return [
      ...words.map(
        ([word, about]) => `${start('__halo_after')} -f -a ${word} -d ${fishQuoted(about)}`,
      ),
      ...options.map(
        ([flag, about]) => `${start('__halo_in')} -l ${flag.slice(2)} -d ${fishQuoted(about)}`,
      ),
    ];
  });
  return [
    `set -g __halo_places ${commands.map(({ path }) => fishQuoted(path)).join(' ')}`,
    'function __halo_after',
    '  set -l words (commandline -opc)',
    '  set words[1] halo',
    '  test "$words" = $argv[1]',
    'end',
    'function __halo_in',
    '  set -l place halo',
    '  for word in (commandline -opc)[2..]',
    '    contains -- "$place $word" $__halo_places; or break',
    '    set place "$place $word"',
    '  end',
    '  test $place = $argv[1]',
    'end',
    ...lines,
  ];
}
