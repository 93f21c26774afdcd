/**
 * Models what a POSIX shell would do with a command that is valid PowerShell.
 *
 * Some clients, such as Codex and OpenCode, do not tell which shell runs a command. A command that
 * looks like PowerShell may therefore still reach Bash, so `shell.ts` reads it in both languages. A
 * POSIX shell runs the lines before its first syntax error, and takes PowerShell's syntax in them
 * for operands and commands. A `Misreading` adjusts the POSIX reading (`script.ts`) to that, and
 * keeps parameters and the content of here-strings from being reported as files and programs.
 */
import type { Command, ParsedScript, SyntaxNode } from 'unbash';
import { CMDLET, ENVIRONMENT, isCmdletCall, PARAMETER } from './powershell/signs.js';
import { known } from './variables.js';
import { type Argument, ELIDED } from './words.js';

const LINE_END = /[ \t;&]*(?:#.*)?\r?\n/y;
/** A substitution as a program's name, unless it starts as a PowerShell expression does. */
const RUNS_OUTPUT = /^(?:`|\$\((?![A-Z$[(]))/;
/** The values of PowerShell's `-ErrorAction`, which are not file names. */
const ERROR_ACTION = /^(?:silentlycontinue|continue|ignore|stop|0)$/i;

export class Misreading {
  /** Whether the shell would run a program that is unknown for another reason than PowerShell. */
  runsUnknown = false;
  /** Where the lines end that the shell would run. */
  private readonly end: number;

  /** If `hasHereStrings`, the source still has their content, which is mostly a file's. */
  constructor(
    source: string,
    tree: ParsedScript,
    readonly hasHereStrings: boolean,
  ) {
    this.end = runnableEnd(source, tree);
  }

  /** Whether the node is in a line that the shell would run before its first syntax error. */
  isRun({ pos }: SyntaxNode): boolean {
    return pos < this.end;
  }

  /** Whether the command is only a file's content, in which the shell would find no program. */
  isContent({ name }: Command): boolean {
    if (!this.hasHereStrings || name === undefined) return false;
    return !/^[a-z$./~]\S*$/.test(name.value);
  }

  /** Elides a word that is a here-string's content, so that the content stays on the device. */
  shown(word: Argument): Argument {
    const isContent = this.hasHereStrings && word.value.includes('\n');
    return isContent ? { ...known(ELIDED), pos: word.pos, end: word.end } : word;
  }

  /** Notes whether the command runs the output of another. */
  note(node: Command): void {
    this.runsUnknown ||= this.isRun(node) && RUNS_OUTPUT.test(node.name?.text ?? '');
  }

  /**
   * Returns a command's arguments. In a line that is not run, the brace that ends a script block
   * also ends the arguments.
   */
  argumentsOf(node: Command): Command['args'] {
    const { args } = node;
    const end = args.findIndex(({ text }) => text.endsWith('}') && !text.includes('{'));
    return end <= 0 || this.isRun(node) ? args : args.slice(0, end);
  }

  /**
   * Returns the arguments that may name files, or undefined if the shell would touch none. A cmdlet
   * is not a program. An alias such as `rm` is one, which rejects a cmdlet's parameter unless an
   * operand precedes it.
   */
  operandsOf(node: Command, args: readonly Argument[]): readonly Argument[] | undefined {
    if (!isCmdletCall(node)) return args;
    const name = node.name?.text ?? '';
    const isProgram = this.isRun(node) && !CMDLET.test(name) && !name.startsWith('$');
    if (!isProgram || PARAMETER.test(args[0]?.value ?? '')) return undefined;
    return args.filter(({ value }, at) => {
      const isAction = ERROR_ACTION.test(value) && PARAMETER.test(args[at - 1]?.value ?? '');
      return !isAction && !PARAMETER.test(value) && !ENVIRONMENT.test(value);
    });
  }
}

/** Returns the end of the last complete line before the first syntax error. */
function runnableEnd(source: string, { commands, errors = [] }: ParsedScript): number {
  if (errors.length === 0) return source.length;
  const error = errors.reduce((first, { pos }) => Math.min(first, pos), source.length);
  const last = commands.findLast(({ end }) => {
    LINE_END.lastIndex = end;
    return end <= error && LINE_END.test(source);
  });
  return last?.end ?? 0;
}
