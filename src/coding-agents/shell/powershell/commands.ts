/**
 * Reports one PowerShell command to the `Runner`, once `reader.ts` knows the values of its
 * arguments. A known cmdlet becomes its POSIX equivalent, and anything else counts as a program.
 * "Run" here means adding actions: nothing is executed.
 */

import type { Text } from '../../hooks/files.js';
import { requireTracked } from '../../hooks/too-many.js';
import { addIfPath } from '../files.js';
import type { Runner } from '../runner.js';
import { known } from '../variables.js';
import { nativeArgument, windowsProgram, wordsIn } from '../windows.js';
import { innerOf, isEnvironmentSetup } from '../wrappers.js';
import { type Argument, type Bound, bind, cmdletOf, RENAMED } from './cmdlets.js';
import { contentIn, withoutContent } from './contents.js';
import { type Equivalent, equivalentOf, pathsOf } from './equivalents.js';
import { temporaryFile } from './methods.js';
import {
  asScript,
  concat,
  either,
  flat,
  generated,
  joinedBy,
  mapped,
  opaque,
  type Value,
} from './values.js';
import type { Variables } from './variables.js';

/** Where a command stands in its pipeline. */
export interface Position {
  /** Identifies the command in a chain. */
  readonly key?: object;
  /** Undefined for the first command. */
  readonly input?: readonly Value[] | undefined;
}

/** Cmdlets that output the objects that they get. */
const FILTERS = /^(?:(?:sort|foreach)-object|out-string|get-unique)$/;
/** Cmdlets that output some of the objects that they get. */
const SELECTORS = /^(?:select|where)-object$/;

export class Commands {
  private readonly aliases = new Map<string, string>();

  constructor(
    private readonly runner: Runner,
    private readonly variables: Variables,
    /** Reads a script in the current scope. */
    private readonly evaluate: (script: Text) => void,
  ) {}

  /** Adds a command's actions, and returns its output as far as that is known. */
  run(program: Value, args: readonly Argument[], position: Position): readonly Value[] {
    const written = program.value.toLowerCase();
    const name = this.aliases.get(written) ?? written;
    // `cd..` and `cd\` are built-in functions.
    const [, up] = /^cd(\.\.|\\|~)$/.exec(name) ?? [];
    if (up !== undefined) return this.run(known('cd'), [{ values: [known(up)] }], position);
    const cmdlet = cmdletOf(name);
    const isDryRun = args.some((arg) => /^(?:whatif|\?)$/i.test(arg.name ?? '') && !arg.values);
    const bound = bind(name, args);
    if (bound?.has('whatif') || (isDryRun && /^\w+-\w+$/.test(cmdlet))) {
      return this.apply({ words: [cmdlet, '--dry-run'] }, position);
    }
    if (bound !== undefined) return this.runCmdlet(cmdlet, bound, position);
    // An alias of a known cmdlet that does not bind is the program of that name.
    const programName = bind(cmdlet, []) ? name : cmdlet;
    const renamed = Object.hasOwn(RENAMED, programName) ? RENAMED[programName] : undefined;
    const words = args.flatMap(wordsOf);
    const output = this.runProgram({ ...program, value: renamed ?? programName }, words, position);
    if (SELECTORS.test(cmdlet)) return position.input?.map(withoutContent) ?? output;
    if (FILTERS.test(cmdlet)) return position.input ?? output;
    if (cmdlet === 'get-command') return words.slice(0, 1);
    if (cmdlet === 'new-temporaryfile') return [temporaryFile()];
    return /^(?:get-(?:date|random)|new-guid)$/.test(cmdlet) ? [generated()] : output;
  }

  /** Adds the actions of a POSIX equivalent, and returns its output. */
  apply({ words, input, output }: Equivalent, { key }: Position = {}): readonly Value[] {
    const { pipe } = this.runner;
    const { isPrinted, input: outerInput } = pipe;
    pipe.input = contentIn(input);
    // A test yields no name that another command could open.
    pipe.isPrinted ||= words[0] === 'test';
    const texts = words.map((word) => (typeof word === 'string' ? known(word) : word));
    this.runner.run(texts, key);
    pipe.isPrinted = isPrinted;
    pipe.input = outerInput;
    return output ?? [opaque()];
  }

  /** Reads texts as scripts, for `Invoke-Expression` and the like. */
  runScripts(scripts: readonly Value[]): void {
    for (const script of flat(scripts)) {
      if (!isEnvironmentSetup(`$(${script.origin})`)) this.evaluate(asScript(script));
    }
  }

  /**
   * Adds a process as Windows starts it: `args` are joined into one line, which the program splits.
   */
  start(programs: readonly Value[], args: readonly Value[]): void {
    const line = joinedBy(' ', args.map(asScript));
    const words = wordsIn(line.value).map((value) => {
      return { value, computed: line.computed && value.includes('$') };
    });
    for (const program of flat(programs)) this.runProgram(program, words, {});
  }

  private runCmdlet(cmdlet: string, bound: Bound, position: Position): readonly Value[] {
    const { files, flow } = this.runner;
    const all = (name: string): readonly Value[] => bound.get(name) ?? [];
    const name = all('name')[0]?.value.toLowerCase() ?? '';
    if (cmdlet === 'invoke-expression')
      this.runScripts(bound.get('command') ?? position.input ?? []);
    else if (cmdlet === 'set-variable') this.variables.set(name, bound.get('value') ?? [opaque()]);
    else if (cmdlet === 'set-alias')
      this.aliases.set(name, either(all('value')).value.toLowerCase());
    else if (cmdlet === 'start-process') {
      const outputs = [...all('redirectstandardoutput'), ...all('redirectstandarderror')];
      for (const path of pathsOf(outputs)) {
        files.addOverwrite(path);
        files.changes.replace(path);
      }
      for (const path of pathsOf(all('redirectstandardinput'))) files.add('file:read', path);
      flow.isolated(() => {
        for (const path of pathsOf(all('workingdirectory'))) files.current = files.enter(path);
        this.start(all('filepath'), all('argumentlist'));
      });
    }
    return this.apply(equivalentOf(cmdlet, { bound, input: position.input, files }), position);
  }

  private runProgram(path: Value, given: readonly Value[], position: Position): Value[] {
    const { files, flow } = this.runner;
    const program = mapped(path, windowsProgram);
    const name = program.value.slice(program.value.lastIndexOf('/') + 1);
    const located = given.map((arg) => ({ ...arg, pos: 0, end: 0 }));
    const inner = innerOf(name, located);
    const isShell = inner !== undefined && !('command' in inner);
    const native = (arg: Value): Value => mapped(arg, (text) => nativeArgument(name, text));
    const args = given.map(isShell ? asScript : native);
    const piped = flat(position.input ?? []).map((one) => (isShell ? asScript(one) : one));
    const documents = args.filter((arg) => arg.document);
    const input = [...piped, ...documents].map((one) => one.document?.content ?? one);
    this.runner.run([program, ...args], position.key, input);
    // A program may open any value of an argument, so values that are not tracked block the call.
    if (!/^\w+-\w+$|^echo$/.test(name)) {
      for (const { value, computed } of piped) if (computed) requireTracked(value);
      for (const option of args.flatMap((arg) => arg.options ?? [])) addIfPath(option, files);
    }
    const origin = [name, ...args.map(({ value }) => value)].join(' ');
    if (origin !== 'git rev-parse --show-toplevel') return [{ ...opaque(), origin }];
    return [known(flow.workspace.projects?.at(-1) ?? flow.workspace.directory)];
  }
}

function wordsOf({ name, values }: Argument): readonly Value[] {
  if (name === undefined) return values ?? [];
  return [values ? concat([known(`-${name}:`), joinedBy(',', values)]) : known(`-${name}`)];
}
