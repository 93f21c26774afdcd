/**
 * Follows a shell script's control flow without running it, to know the variables and working
 * directories that each command can have. `Script` visits the syntax tree through `Flow`, which
 * holds the current state.
 *
 * A subshell's changes are discarded. After a branch, both what was true before it and what it
 * changed are possible: after `if …; then cd a; fi`, a command may run in either directory.
 */

import type { AndOr, Command, SyntaxNode } from 'unbash';
import type { Directories, Files, Text } from '../hooks/files.js';
import {
  afterLoading,
  type Environment,
  INHERITED,
  mergedEnvironments,
  possibleValues,
  valuesIn,
  withAssignments,
  withValues,
} from '../targets/environment.js';
import {
  known,
  mergedVariables,
  oneOf,
  type Variables,
  withoutAssigned,
  withVariable,
} from './variables.js';
import { type Argument, assignedText, type Scope, stepsOf, valuesOf } from './words.js';
import type { Work } from './work.js';

interface State {
  readonly variables: Variables;
  readonly environment: Environment;
  readonly directories: Directories;
}

const DECLARES = new Set(['export', 'declare', 'typeset', 'local', 'readonly']);
const OVERWRITES = new Set(['read', 'unset', 'mapfile', 'readarray', 'getopts']);
const NAME = /^[A-Za-z_]\w*$/;

export class Flow implements Scope {
  variables: Variables = new Map();
  /** The variables that programs get. They have no effect on how words are expanded. */
  environment: Environment = new Map();
  exitsOnError = false;
  /** Where each `cd` leads if it succeeds. */
  private readonly targets = new Map<object, Directories>();
  /** The variables that a function assigns. A call can change them at any later point. */
  private readonly unstable = new Set<string>();
  /** The commands without whose success the current one does not run. */
  private readonly succeeded = new Set<object>();
  private functionDepth = 0;

  constructor(
    private readonly files: Files,
    readonly workspace: Scope['workspace'],
    readonly work: Work,
  ) {}

  /** Calls `visit` for the children of `node`, each in the state that it runs in. */
  follow(
    node: SyntaxNode,
    source: string,
    visit: (child: SyntaxNode) => void,
    visitAll: () => void,
  ): void {
    switch (node.type) {
      case 'AndOr':
        this.andOr(node, visit);
        return;
      case 'Subshell':
        this.files.inSubshell(() => this.isolated(visitAll));
        return;
      case 'CommandExpansion':
      case 'ProcessSubstitution':
        this.isolated(visitAll);
        return;
      case 'Statement':
        if (node.background) this.isolated(visitAll);
        else visitAll();
        return;
      case 'For':
      case 'Select':
      case 'While':
      case 'ArithmeticFor':
        this.loop(node, source.slice(node.pos, node.end), visitAll);
        return;
      case 'Function':
        this.definition(visitAll);
        return;
      case 'If':
        visit(node.clause);
        for (const one of [node.then, ...node.elif, ...(node.else ? [node.else] : [])]) {
          this.branch(() => visit(one));
        }
        return;
      case 'CaseItem':
        this.branch(visitAll);
        return;
      default:
        visitAll();
    }
  }

  /** Runs `work` as a subshell, whose changes do not last. */
  isolated(work: () => void): void {
    const before = this.state;
    const { exitsOnError } = this;
    work();
    this.state = before;
    this.exitsOnError = exitsOnError;
  }

  /**
   * Runs `work` as another shell. That gets only the exported variables, so the others may be
   * empty.
   */
  inOtherShell(work: () => void): void {
    this.isolated(() => {
      this.allowEmpty();
      work();
    });
  }

  /** Applies the assignments of a command. `words` is empty if it has only assignments. */
  apply(node: Command, [name, ...args]: readonly Argument[], source: string): void {
    const program = name?.value ?? '';
    if (name === undefined || DECLARES.has(program)) {
      for (const one of name === undefined ? node.prefix : node.args) {
        if (one.type === 'Assignment') this.assign(one.name, assignedText(one, this));
      }
    } else if (OVERWRITES.has(program) || (program === 'printf' && args[0]?.value === '-v')) {
      for (const { value } of args) if (NAME.test(value)) this.assign(value, []);
    } else if (program === 'set' && /^-[a-z]*e/.test(args[0]?.value ?? '')) {
      this.exitsOnError = true;
    }
    this.applyExports(program, args, source);
  }

  /** Runs a command with an environment of its own. */
  inEnvironment(environment: Environment, work: () => void): void {
    const before = this.environment;
    this.environment = environment;
    work();
    if (environment !== before) this.environment = before;
  }

  /** The environment with the assignments that precede a command's name. */
  environmentOf({ name, prefix }: Command): Environment {
    let all = this.environment;
    for (const one of name === undefined ? [] : prefix) {
      if (one.type !== 'Assignment') continue;
      this.work.spend(all.size);
      all = withValues(all, one.name, assignedText(one, this).flatMap(possibleValues));
    }
    return all;
  }

  /** Exports a variable. Without `texts`, its value is unknown. */
  export(name: string, texts: readonly Text[]): void {
    this.work.spend(this.environment.size);
    this.environment = withValues(this.environment, name, texts.flatMap(possibleValues));
  }

  private applyExports(program: string, args: readonly Argument[], source: string): void {
    const exports =
      program === 'export' || (DECLARES.has(program) && /^-\w*x/.test(args[0]?.value ?? ''));
    const isOpaque = (): boolean =>
      args.some(({ value, computed }) => computed && value[0] === '$');
    if (
      program === 'source' ||
      program === '.' ||
      ((exports || program === 'eval') && isOpaque())
    ) {
      this.environment = afterLoading(this.environment, source);
    }
    for (const arg of exports || program === 'unset' ? args : []) {
      this.work.spend(this.environment.size);
      const own = exports ? this.variables.get(arg.value) : known('');
      if (own !== undefined && NAME.test(arg.value)) this.export(arg.value, [own]);
      else this.environment = withAssignments(this.environment, [arg]);
    }
  }

  /** Whether the current command runs only if the earlier command `node` has succeeded. */
  hasSucceeded(node: object): boolean {
    return this.succeeded.has(node);
  }

  changeDirectory(node: object, directory: Text): void {
    const targets = this.files.enter(directory);
    this.targets.set(node, targets);
    if (this.exitsOnError || this.files.allExist(targets)) this.files.current = targets;
  }

  private assign(name: string, texts: readonly Text[]): void {
    this.spendOnCopy();
    const isUnstable = this.functionDepth === 0 && this.unstable.has(name);
    if (this.functionDepth > 0) this.unstable.add(name);
    this.variables = withVariable(this.variables, name, oneOf(name, isUnstable ? [] : texts));
    const isExported = !valuesIn(this.environment, name).includes(INHERITED);
    if (isExported || this.workspace.variable?.(name)) this.export(name, texts);
    else if (name === name.toUpperCase()) {
      // The shell's startup files or `set -a` may have exported it.
      const values = possibleValues(oneOf(name, texts));
      this.environment = withValues(this.environment, name, [...values, INHERITED]);
    }
  }

  /**
   * Visits commands that `&&`, `||` or a plain separator joins. After `&&`, the previous command is
   * known to have succeeded. After any other operator, the state after each earlier command is
   * `possible`.
   */
  chain<Node extends object>(
    commands: readonly Node[],
    operators: readonly string[],
    visit: (child: Node) => void,
  ): void {
    let possible: State | undefined;
    const required: Node[] = [];
    for (const [at, command] of commands.entries()) {
      visit(command);
      possible = possible === undefined ? this.state : this.merged(possible, this.state);
      const target = this.targets.get(command);
      // In `a || cd b && c`, `c` also runs without the `cd`.
      if (operators[at] !== '&&' || operators[at - 1] === '||') {
        this.state = possible;
        for (const one of required.splice(0)) this.succeeded.delete(one);
      } else {
        required.push(command);
        this.succeeded.add(command);
        if (target !== undefined) this.files.current = target;
      }
    }
  }

  private andOr({ commands, operators }: AndOr, visit: (child: SyntaxNode) => void): void {
    this.chain(commands, operators, visit);
    const [first, second] = commands;
    const exits = second?.type === 'Command' && /^(?:exit|return)$/.test(second.name?.value ?? '');
    const target = first && this.targets.get(first);
    if (exits && operators[0] === '||' && target !== undefined) this.files.current = target;
  }

  private loop(node: SyntaxNode, source: string, visitAll: () => void): void {
    this.work.spend(source.length + this.variables.size);
    this.variables = withoutAssigned(this.variables, source);
    this.branch(() => {
      if (node.type === 'For' || node.type === 'Select') {
        const texts = (node.wordlist ?? []).flatMap((word) => valuesOf(word, this));
        // A glob has several values, and a substitution that is empty has none.
        const values = texts.map(({ value, guesses }) => ({
          value,
          computed: true,
          guesses: guesses?.filter(Boolean) ?? [value],
        }));
        this.assign(node.name.value, values);
      }
      visitAll();
    });
  }

  /** Visits a function's body, which runs when it is called, with the variables of that time. */
  private definition(visitAll: () => void): void {
    this.branch(() => {
      const before = this.variables;
      this.allowEmpty();
      this.functionDepth += 1;
      visitAll();
      this.functionDepth -= 1;
      this.variables = new Map([...before].filter(([name]) => !this.unstable.has(name)));
    });
  }

  /** Runs `work` for code that may not run, and merges the states before and after it. */
  branch(work: () => void): void {
    const before = this.state;
    work();
    this.state = this.merged(before, this.state);
  }

  /** Adds the possibility that each variable is empty, or has another value. */
  private allowEmpty(): void {
    for (const text of this.variables.values()) this.work.spend(stepsOf(known(''), text));
    this.variables = mergedVariables(this.variables, new Map());
  }

  private merged(one: State, other: State): State {
    if (one.variables !== other.variables || one.environment !== other.environment) {
      this.spendOnCopy();
    }
    const isSame = one.directories === other.directories;
    return {
      variables: mergedVariables(one.variables, other.variables),
      environment: mergedEnvironments(one.environment, other.environment),
      directories: isSame ? one.directories : new Map([...one.directories, ...other.directories]),
    };
  }

  private spendOnCopy(): void {
    this.work.spend(this.variables.size + this.environment.size);
  }

  private get state(): State {
    return {
      variables: this.variables,
      environment: this.environment,
      directories: this.files.current,
    };
  }

  private set state({ variables, environment, directories }: State) {
    this.environment = environment;
    this.variables = variables;
    this.files.current = directories;
  }
}
