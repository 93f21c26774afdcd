/**
 * Finds the commands and files in PowerShell source, without running anything.
 *
 * The reader walks the syntax tree and computes the value of each node, as far as that is known
 * beforehand (`values.ts`). It passes each command to `Commands`, which reports a POSIX equivalent.
 * All branches and script blocks are read, because any of them may run.
 */

import { summaryOf } from '../../hooks/actions.js';
import type { Text } from '../../hooks/files.js';
import { requireTracked } from '../../hooks/too-many.js';
import { type Runner, requireDepth } from '../runner.js';
import { guessesOf, known } from '../variables.js';
import { ELIDED, requireFewArguments } from '../words.js';
import { type Argument, bind } from './cmdlets.js';
import { Commands, type Position } from './commands.js';
import { contentIn, withoutContent } from './contents.js';
import { pathsOf } from './equivalents.js';
import { memberEffect, staticEffect } from './methods.js';
import { applied } from './operators.js';
import {
  cmdletIn,
  isNegated,
  isRedirected,
  passesOn,
  selectedName,
  selectsNoSecrets,
  showsOperands,
} from './output.js';
import { parsePowerShell } from './parser.js';
import {
  type Assignment,
  type Command,
  type Control,
  literalOf,
  type Member,
  type Node,
  type Operation,
  type Pipeline,
  type Redirect,
  type Stage,
  type TextNode,
} from './syntax.js';
import {
  asItems,
  concat,
  type Document,
  either,
  flat,
  joinedBy,
  narrowed,
  opaque,
  type Value,
} from './values.js';
import { Variables } from './variables.js';

type Values = readonly Value[];

/** The value of a script block. Its commands are evaluated where it is written. */
const BLOCK = known(`{${ELIDED}}`);
/** The members whose result does not show the text of their object. */
const HIDING_MEMBER = /^(?:count|length|contains\w*|(?:starts|ends)with)$/;

/**
 * Returns the source with its here-strings summarized. If `mayRunVariables`, a variable that stands
 * alone may be a command, because another shell expands or runs the source.
 */
export function readPowerShell(source: string, runner: Runner, mayRunVariables: boolean): string {
  const variables = new Variables(runner.flow.workspace);
  return new Reader(source, runner, variables, mayRunVariables, 0).read();
}

class Reader {
  private readonly commands: Commands;
  /** Each here-string, and the subexpressions in it. */
  private readonly documents = new Map<Document, string[]>();

  constructor(
    private readonly source: string,
    private readonly runner: Runner,
    private readonly variables: Variables,
    private readonly mayRunVariables: boolean,
    depth: number,
  ) {
    requireDepth(depth);
    this.commands = new Commands(runner, variables, ({ value, computed }: Text) => {
      runner.flow.work.spendOnScript(value);
      if (computed) requireTracked(value);
      // What computes a script may be unknown even where its placeholder names a known variable.
      if (computed && /^\$\S*$/.test(value.trim())) runner.unknown();
      else new Reader(value, runner, variables, computed, depth + 1).read();
    });
  }

  read(): string {
    const { tree, hasErrors } = parsePowerShell(this.source);
    if (hasErrors) this.runner.unknown();
    if (this.mayRunVariables && tree.type === 'group') {
      for (const statement of tree.statements) {
        if (this.isForeign(statement)) this.runner.unknown();
        this.values(statement);
      }
    } else this.values(tree);
    let text = '';
    let at = 0;
    for (const [{ pos, end, isRun }, shown] of [...this.documents].sort(
      ([a], [b]) => a.pos - b.pos,
    )) {
      if (isRun || pos < at || pos === end) continue;
      const summary = summaryOf(this.source.slice(pos, end));
      text += this.source.slice(at, pos) + [summary, ...shown].join('\n');
      at = end;
    }
    return text + this.source.slice(at);
  }

  /**
   * Whether a statement starts with a variable that PowerShell does not define. A calling shell
   * would replace it, as in `pwsh -c "$SCRIPT"`, so it can be any command.
   */
  private isForeign(node: Node | Command | string | undefined): boolean {
    if (node === undefined || typeof node === 'string') return false;
    if (node.type === 'chain') return node.pipelines.some((one) => this.isForeign(one));
    if (node.type === 'pipeline') return this.isForeign(node.stages[0]?.node);
    if (node.type === 'text') {
      const isPath = node.parts.every((part) => typeof part !== 'string' || part === '/');
      return isPath && this.isForeign(node.parts.at(-1));
    }
    if (node.type === 'group') return this.isForeign(node.statements[0]);
    if (node.type === 'command') return literalOf(node.name) === ELIDED;
    return node.type === 'variable' && !this.variables.isOwn(node.name);
  }

  /** Adds the actions of a node, and returns its values. */
  private values(node: Node): Values {
    switch (node.type) {
      case 'text':
        return [this.text(node)];
      case 'variable':
        return this.variable(node.name);
      case 'list':
        return node.items.flatMap((item) => this.values(item));
      case 'group':
        return node.statements.flatMap((statement) => this.values(statement));
      case 'block':
        this.branch(() => this.values(node.body));
        return [BLOCK];
      case 'table': {
        const entries = node.entries.map(([key, value]): [string, Values] => [
          either(this.values(key)).value.toLowerCase(),
          this.values(value),
        ]);
        return [{ ...opaque(), fields: new Map(entries) }];
      }
      case 'type': {
        const { name, operand } = node;
        const hides = /^(?:bool|void)/.test(name);
        const values = operand ? this.shown(!hides, () => this.values(operand)) : [];
        return operand && !hides ? values : [opaque()];
      }
      case 'member':
        return this.member(node);
      case 'operation':
        return this.operation(node);
      case 'assignment':
        return this.assignment(node);
      case 'control':
        return this.control(node);
      case 'pipeline':
        return this.pipeline(node);
      case 'chain':
        this.runner.flow.chain(node.pipelines, node.operators, (one) => {
          if (one === node.pipelines[0]) this.values(one);
          else this.variables.branch(() => this.values(one));
        });
        return [opaque()];
    }
  }

  /** Runs `work`. Unless `isShown`, its output does not reach the model. */
  private shown<Result>(isShown: boolean, work: () => Result): Result {
    const { pipe } = this.runner;
    const { isPrinted } = pipe;
    pipe.isPrinted &&= isShown;
    const result = work();
    pipe.isPrinted = isPrinted;
    return result;
  }

  private branch(work: () => void): void {
    this.runner.flow.branch(() => this.variables.branch(work));
  }

  /** Returns a variable's values. Showing a variable prints the files that it was read from. */
  private variable(name: string): Values {
    const { files, flow, pipe } = this.runner;
    const values = this.variables.get(name);
    flow.work.spendOnWords(flat(values).flatMap(guessesOf));
    // The pipeline as a whole tells whether its items are shown.
    if (!pipe.isPrinted || name === '_' || name === 'psitem') return values;
    for (const path of flat(values).flatMap(({ sources }) => sources ?? [])) {
      files.add('file:read', path, { printed: true });
    }
    return values;
  }

  private text({ parts, document: span }: TextNode): Value {
    const content = concat(
      parts.map((part) =>
        typeof part === 'string' ? known(part) : joinedBy(' ', this.values(part)),
      ),
    );
    if (span === undefined) return content;
    const document = { ...span, content, isRun: false };
    // Subexpressions are executed, so they stay visible to an approver.
    const shown = parts.flatMap((part) =>
      typeof part !== 'string' && part.type === 'group' ? (part.source ?? []) : [],
    );
    this.documents.set(document, shown);
    return { ...opaque(), document };
  }

  private member({ target, name, args: nodes }: Member): Values {
    const { files, flow, pipe } = this.runner;
    const { mayShowSecrets } = pipe;
    pipe.mayShowSecrets &&= name !== 'name' && name !== 'keys';
    const targets = this.shown(!HIDING_MEMBER.test(name), () => this.values(target));
    pipe.mayShowSecrets = mayShowSecrets;
    let args: Value[] | undefined;
    this.variables.with('_', targets, () => {
      args = nodes?.map((arg) => either(this.shown(arg.type === 'block', () => this.values(arg))));
    });
    const method = target.type === 'type' ? `${target.name}::${name}` : undefined;
    const given: Values = args ?? [];
    if (method?.endsWith('scriptblock::create') || name === 'invokescript') {
      this.commands.runScripts(given.slice(0, 1));
      return [BLOCK];
    }
    if (method === 'diagnostics.process::start')
      this.commands.start(given.slice(0, 1), given.slice(1));
    const {
      words,
      input,
      output = [opaque()],
    } = method
      ? staticEffect(method, given, files, flow.workspace)
      : memberEffect(name, targets, args);
    return words ? this.commands.apply({ words, input, output }) : output;
  }

  private operation(node: Operation): Values {
    const { operators, operands } = node;
    const isShown = showsOperands(node);
    const [first = [], ...rest] = operands.map((one) =>
      this.shown(isShown, () => this.values(one)),
    );
    if (rest.length === 0) return operators[0] === ',' ? asItems(first) : [opaque()];
    return rest.reduce((left, right, at) => applied(operators[at] ?? '', left, right), first);
  }

  private assignment({ target, operator, value }: Assignment): Values {
    const values = this.shown(false, () => this.values(value));
    let variable = target;
    while (variable.type === 'type' && variable.operand) variable = variable.operand;
    if (variable.type === 'list') {
      for (const one of variable.items)
        if (one.type === 'variable') this.variables.forget(one.name);
    } else if (variable.type !== 'variable') this.setMember(variable, values);
    else if (operator === '=') this.variables.set(variable.name, values);
    else if (operator !== '+=') this.variables.forget(variable.name);
    else this.variables.set(variable.name, applied('+', this.variables.get(variable.name), values));
    if (variable.type === 'variable' && variable.name.startsWith('env:')) {
      const name = variable.name.slice('env:'.length).toUpperCase();
      this.runner.flow.export(name, this.variables.get(variable.name));
    }
    if (variable.type === 'variable' && variable.name === 'erroractionpreference') {
      this.runner.flow.exitsOnError = /^stop$/i.test(values[0]?.value ?? '');
    }
    return [];
  }

  /** Assigns an entry of a hash table, as in `$options.Path = 'dist'`. */
  private setMember(node: Node, values: Values): void {
    if (node.type !== 'member') return;
    const [owner] = this.shown(false, () => this.values(node.target));
    const index = either((node.args ?? []).flatMap((arg) => this.values(arg)));
    if (owner?.fields === undefined || node.target.type !== 'variable') return;
    const key = node.name === '[]' ? index.value.toLowerCase() : node.name;
    this.variables.set(node.target.name, [
      { ...owner, fields: new Map(owner.fields).set(key, values) },
    ]);
  }

  private control({ heads, bodies, repeats, variable, pos, end }: Control): Values {
    const items = heads.flatMap((head) => this.shown(false, () => this.values(head)));
    if (repeats) this.variables.forgetAssigned(this.source.slice(pos, end));
    const outputs: Value[] = [];
    const runAll = (): void => {
      for (const body of bodies) this.branch(() => outputs.push(either(this.values(body))));
    };
    if (variable === undefined) runAll();
    else this.variables.with(variable, items, runAll);
    return [withoutContent(either(outputs))];
  }

  /**
   * Reads each stage with the previous one's output as its input. Only the stages from the last one
   * that hides its input (`lastSink`) onward reach the model.
   */
  private pipeline(node: Pipeline): Values {
    const { pipe } = this.runner;
    const { stages } = node;
    const { mayShowSecrets } = pipe;
    const textOf = ({ pos, end }: Stage): string => this.source.slice(pos, end);
    const lastSink = stages.findLastIndex((one, at) => at > 0 && !passesOn(one, textOf(one)));
    const lastSelection = stages.findLastIndex((one) => selectsNoSecrets(one, textOf(one)));
    let input: Values | undefined;
    for (const [at, stage] of stages.entries()) {
      pipe.mayShowSecrets = mayShowSecrets && at >= lastSelection;
      const position = { key: node, input };
      input = this.shown(at >= lastSink && !isRedirected(stage), () => this.stage(stage, position));
      const selects =
        cmdletIn(stage) === 'where-object' || /\s-(?:first|last)\b/i.test(textOf(stage));
      if (at > 0 && selects && !isNegated(textOf(stage))) {
        const process = selectedName(textOf(stage));
        input = flat(input).map((one) =>
          one.process && process ? { ...one, process } : narrowed(one),
        );
      }
      for (const redirect of stage.redirects) this.redirect(redirect, input);
    }
    pipe.mayShowSecrets = mayShowSecrets;
    return input ?? [];
  }

  private stage(stage: Stage, position: Position): Values {
    const { node } = stage;
    if (node.type === 'command') return this.command(node, cmdletIn(stage), position);
    const values = this.values(node);
    // An expression prints its value. That of a group has been printed inside it.
    const isText = node.type !== 'group' && values.some(({ value }) => /\$[A-Z]/.test(value));
    if (isText && this.runner.pipe.isPrinted) this.commands.apply({ words: ['echo', ...values] });
    return values;
  }

  private command(node: Command, cmdlet: string, position: Position): Values {
    const programs = flat(this.shown(node.name.type === 'block', () => this.values(node.name)));
    const name = literalOf(node.name)?.toLowerCase() ?? '';
    const isProgram = !cmdlet.includes('-') && bind(name, []) === undefined;
    const args: Argument[] = [];
    const outputs: Value[] = [];
    this.variables.with('_', position.input ?? this.variables.get('_'), () => {
      for (const arg of node.args) {
        if (arg.type === 'block' && cmdlet === 'foreach-object') {
          this.branch(() => outputs.push(either(this.values(arg.body))));
          continue;
        }
        const isShown = arg.type === 'block' ? cmdlet !== 'where-object' : /^write-/.test(cmdlet);
        args.push(...this.shown(isShown, () => this.argumentsOf(arg, isProgram)));
        requireFewArguments(args.length);
      }
    });
    // As in `ForEach-Object Delete`, which calls that method of each item.
    const method = cmdlet === 'foreach-object' && flat(args.flatMap(({ values }) => values ?? []));
    const [member, ...given] = method || [];
    const { words } = memberEffect(member?.value.toLowerCase() ?? '', position.input ?? [], given);
    if (words) this.commands.apply({ words });
    if (programs.length === 0 && !name) this.runner.unknown();
    const output = programs.flatMap((program) => {
      const isRead = program === BLOCK || program.value === ELIDED || program.value === '';
      return isRead ? [opaque()] : this.commands.run(program, args, position);
    });
    return outputs.length > 0 ? outputs : output;
  }

  private argumentsOf(arg: Command['args'][number], isProgram: boolean): Argument[] {
    if (arg.type === 'parameter') {
      return [{ name: arg.name, ...(arg.value && { values: this.values(arg.value) }) }];
    }
    const values = this.values(arg);
    if (arg.type === 'list' && isProgram) return [{ values: [joinedBy(',', values)] }];
    if (arg.type !== 'variable' || !arg.isSplat) return [{ values }];
    const fields = values[0]?.fields;
    if (fields === undefined) return values.map((value) => ({ values: [value] }));
    return [...fields].map(([name, values]) => ({ name, values }));
  }

  private redirect({ operator, target }: Redirect, output: Values): void {
    const { files, pipe } = this.runner;
    for (const path of pathsOf(this.shown(false, () => this.values(target)))) {
      if (/^(?:nul)?$/i.test(path.value)) continue;
      if (operator === '<') files.add('file:read', path, { printed: pipe.isPrinted });
      else if (operator.endsWith('>>')) files.add('file:write', path);
      else files.addOverwrite(path);
      if (operator !== '<')
        files.changes.redirect(path, contentIn(output), operator.endsWith('>>'));
    }
  }
}
