/**
 * Finds the commands and files in POSIX shell source, without running anything. It guards against
 * mistakes: script files and interpreters are not inspected.
 *
 * `Script` visits the syntax tree. For each simple command, it expands the words, unwraps wrappers
 * such as `sudo` and `sh -c`, and adds a `shell:run` action with its facts and file actions. Source
 * inside a command gets a nested `Script`. Along the way, it collects edits that replace file
 * contents in the source with summaries, because those contents never leave the device.
 */

import {
  type Command,
  type CommandArgument,
  forEachChild,
  type HereDoc,
  parse,
  type Redirect,
  type SyntaxNode,
  type Word,
} from 'unbash';
import { ActionList, SUMMARY_DIGEST, summaryOf, tooDeep } from '../hooks/actions.js';
import { commandFacts } from '../hooks/command-facts.js';
import { type Facts, withoutDefaults } from '../hooks/facts.js';
import type { Text } from '../hooks/files.js';
import { subcommandGroups, subcommandsOf } from '../hooks/subcommands.js';
import { requireTracked } from '../hooks/too-many.js';
import { insideWrapper } from '../targets/environment.js';
import { inBranches } from './changes/branch-visitor.js';
import { addListedChanges } from './changes/bulk.js';
import { addChangesOf, type Input } from './changes/commands.js';
import { readCmd } from './cmd.js';
import { addFilesOf, addIfPath, deletionOf } from './files.js';
import type { Inner, Language } from './inner.js';
import { addInstallsOf } from './installers.js';
import { readPowerShell } from './powershell/reader.js';
import { DOWNLOAD, DOWNLOADED_SCRIPT, programOf, runOf, UNKNOWN_PROGRAM } from './programs.js';
import { type ReadingState, readingState } from './reading-state.js';
import { type Runner, requireDepth } from './runner.js';
import { REMOTE_WORKSPACE, RemoteActions, type RemoteCall, remoteCallOf } from './ssh.js';
import { guessesOf, known } from './variables.js';
import { type Argument, ELIDED, joined, requireFewArguments, valuesOf } from './words.js';
import { embeddedCommands, innerOf, isEnvironmentSetup, scriptAmong } from './wrappers.js';

/**
 * The deepest syntax tree. The parser skips what is nested more deeply, and reports only a syntax
 * error for it.
 */
export const TREE_DEPTH_MAX = 256;

/** A replacement for a range of the source. */
interface Edit {
  readonly pos: number;
  readonly end: number;
  readonly text: string;
}

/**
 * The context of one command, which a wrapper such as `sudo` passes on to the command inside it.
 */
interface Outer {
  /** Identifies the command in a chain. */
  readonly key: object;
  readonly redirects: Command['redirects'];
  /** The standard input of another shell's command. */
  readonly input?: readonly Text[];
  readonly depth: number;
  readonly computed: boolean;
  /** More arguments are added at run time, as by `xargs`. */
  readonly isOpen?: boolean;
  /** Set if the script inside runs on another machine. */
  readonly remote?: ReadingState;
  /** Selects the arguments that may name files. Undefined if the shell would touch none. */
  readonly operands?: (args: readonly Argument[]) => readonly Argument[] | undefined;
}

/**
 * Reads one piece of source. `state` is shared by all nested scripts of a tool call: it collects
 * the `actions`, and tracks paths (`files`), variables and branches (`flow`), and where output goes
 * (`pipe`). `isComputed` means that part of the source is known only at run time.
 */
export class Script {
  private readonly edits: Edit[] = [];
  /** The here-documents that a shell runs. They are commands, so an approver must see them. */
  private readonly scripts = new Set<number>();
  private treeDepth = 0;

  constructor(
    private readonly source: string,
    private readonly state: ReadingState,
    private readonly depth: number,
    private readonly isComputed: boolean,
  ) {}

  /** Adds the actions. Returns the source with patches and here-document data summarized. */
  scan(tree: SyntaxNode = parse(this.source)): string {
    this.visit(tree);
    let text = '';
    let at = 0;
    for (const { pos, end, text: replacement } of this.edits.sort((a, b) => a.pos - b.pos)) {
      if (pos < at) continue;
      text += this.source.slice(at, pos) + replacement;
      at = end;
    }
    return text + this.source.slice(at);
  }

  /** Like `scan`, for the source of another shell. */
  scanAs(language: Language, mayRunVariables = this.isComputed): string {
    const { files, flow, pipe } = this.state;
    const runner: Runner = {
      files,
      flow,
      pipe,
      run: (words, key = {}, input = []) => {
        requireFewArguments(words.length);
        const outer = { key, redirects: [], input, depth: this.depth, computed: this.isComputed };
        this.run(
          words.map((word) => ({ ...word, pos: 0, end: 0 })),
          outer,
        );
      },
      unknown: () => this.unknown(),
    };
    if (language === 'powershell') return readPowerShell(this.source, runner, mayRunVariables);
    readCmd(this.source, runner, this.isComputed);
    return this.source;
  }

  /** Visits a node and its children, through `pipe` and `flow`, which track their context. */
  private visit(node: SyntaxNode): void {
    if (node.type === 'Script' && node.source !== undefined) {
      // Its positions refer to the text between backticks, without the escapes.
      this.nested({ value: node.source, computed: false }, { depth: this.depth });
      return;
    }
    const { flow, pipe } = this.state;
    if (node.type === 'Script' && 'errors' in node && node.errors?.length) this.unknown();
    else if (node.type === 'Redirect') this.redirect(node);
    else if (node.type === 'HereDoc') this.hide(node);
    else if (node.type === 'For') for (const word of node.wordlist ?? []) this.mayBeRead(word);
    const visit = inBranches(node, this.source, this.state, (child) => this.visitChild(child));
    const visitAll = (): void => void forEachChild(node, visit);
    if (node.type === 'Command') pipe.inCommand(node, () => this.command(node), visitAll);
    else if (node.type === 'Word') pipe.inWord(visitAll);
    else if (node.type === 'Redirected') pipe.inRedirected(node, visitAll);
    else if (node.type === 'Pipeline' && node.commands.length > 1) {
      pipe.inPipeline(node, this.source, (child) => flow.isolated(() => visit(child)));
    } else flow.follow(node, this.source, visit, visitAll);
  }

  private visitChild(node: SyntaxNode): void {
    this.treeDepth += 1;
    if (this.treeDepth >= TREE_DEPTH_MAX) throw tooDeep();
    this.visit(node);
    this.treeDepth -= 1;
  }

  /** Expands a simple command's words, adds its actions, and applies its assignments. */
  private command(node: Command): void {
    const { flow } = this.state;
    if (node.name?.text === ELIDED) return;
    if (this.state.misreading?.isContent(node)) return;
    // `misreading` is set if the source may really be PowerShell (`misread.ts`).
    const misreading = this.depth === 0 ? this.state.misreading : undefined;
    misreading?.note(node);
    const args = misreading?.argumentsOf(node) ?? node.args;
    const words: Argument[] = [];
    for (const word of node.name ? [node.name, ...args] : []) {
      requireFewArguments(words.push(...this.valuesOf(word)));
    }
    for (const one of node.name ? [] : node.prefix) {
      if (one.type === 'Assignment' && one.value.type === 'Word') this.mayBeRead(one.value);
    }
    const outer: Outer = {
      key: node,
      ...(misreading && { operands: (all) => misreading.operandsOf(node, all) }),
      redirects: node.redirects,
      depth: this.depth,
      computed: this.isComputed,
    };
    flow.inEnvironment(flow.environmentOf(node), () => this.run(words, outer));
    flow.apply(node, words, this.source.slice(node.pos, node.end));
  }

  private valuesOf(word: CommandArgument): Argument[] {
    const { flow, misreading } = this.state;
    return valuesOf(word, flow).map((one) => misreading?.shown(one) ?? one);
  }

  /**
   * Adds the actions of a command whose words are expanded. A plain command gets its facts and file
   * actions. For a wrapper, the command or script inside it is read first. Commands that run over
   * SSH, or that are embedded as in `find -exec`, follow.
   */
  private run([name, ...args]: readonly Argument[], outer: Outer): void {
    if (name === undefined) return;
    requireDepth(outer.depth);
    const { actions, files, flow } = this.state;
    flow.work.spendOnWords([name, ...args].flatMap(guessesOf));
    const program = programOf(name);
    const inner = this.isSetup(program, args) ? undefined : innerOf(program, args);
    const computed = outer.computed || [name, ...args].some((word) => word.computed);
    const within = { ...outer, depth: outer.depth + 1 };
    const remote = remoteCallOf(program, args);
    const local = remote?.local ?? args;
    const operands = outer.operands ? outer.operands(local) : local;
    // The inner command is added first, so that a call is reported under it when all actions have
    // the same result.
    if (inner === undefined || ('command' in inner && inner.command.length === 0)) {
      const script = remote?.command ?? scriptAmong(args);
      const run = runOf(program, this.withoutDocuments(args, script, within), computed);
      for (const facts of this.factsOf(name, args, outer)) actions.add({ ...run, ...facts });
      if (inner === undefined && operands) this.addEffects(program, operands, outer);
    } else {
      if ('command' in inner) {
        const at = inner.options.findIndex(({ value }) => /^(?:-C|-D|--chdir)$/.test(value));
        const directory = at < 0 ? undefined : inner.options[at + 1];
        if (directory !== undefined) files.enter(directory);
        flow.work.spend(inner.options.length * flow.environment.size);
        const isOpen = outer.isOpen || program === 'xargs';
        flow.inEnvironment(insideWrapper(flow.environment, program, inner.options), () =>
          this.run(inner.command, { ...within, computed: outer.computed || isOpen, isOpen }),
        );
      } else if (program === 'eval') this.runArguments(args, within);
      else flow.inOtherShell(() => this.runShell(inner, within));
      // Here-documents inside it must not appear in the wrapper's text.
      const shown = args.map((arg) => this.edited(arg));
      actions.add({
        ...runOf(program, shown, computed),
        subcommands: wrapperSubcommands(program, args, inner),
      });
    }
    if (remote !== undefined) this.runRemote(remote, within);
    for (const command of embeddedCommands(program, args)) this.run(command, within);
    if (program === UNKNOWN_PROGRAM && operands) this.runGuesses(name, args, within);
  }

  /**
   * Adds what a computed program can be. As in `$SUDO terraform destroy`, an unknown program must
   * not hide what may run instead.
   */
  private runGuesses(name: Argument, args: readonly Argument[], outer: Outer): void {
    for (const guess of name.guesses ?? []) {
      requireTracked(guess);
      if (/[$`{}(]/.test(guess)) continue;
      const words = guess
        .match(/\S+/g)
        ?.map((value) => ({ ...name, ...known(value), guesses: undefined }));
      const start = args.findIndex((arg) => !arg.computed);
      const rest = words || start < 0 ? args : args.slice(start);
      if (words || start >= 0) this.run([...(words ?? []), ...rest], { ...outer, computed: true });
    }
  }

  private runShell(inner: Exclude<Inner, { command: unknown }>, outer: Outer): void {
    const { files } = this.state;
    if ('readsScript' in inner) this.runInput(outer, inner.language);
    else {
      if (inner.directory !== undefined) files.current = files.enter(inner.directory);
      this.runArguments(inner.script, outer, inner.language);
    }
  }

  private runRemote({ host, command, runsInput }: RemoteCall, outer: Outer): void {
    const { actions, pipe, flow } = this.state;
    const own = readingState(REMOTE_WORKSPACE, new RemoteActions(host, actions), flow.work);
    const there = { ...outer, remote: { ...own, pipe } };
    if (runsInput && this.inputsOf(outer).length > 0) this.runInput(there);
    else this.runArguments(command, there);
  }

  /**
   * Returns `args` without the here-documents in `script`, which is those of them that a shell on
   * another machine or in a container runs. This reading only summarizes, and adds no action.
   */
  private withoutDocuments(
    args: readonly Argument[],
    script: readonly Argument[],
    outer: Outer,
  ): readonly Argument[] {
    const [first] = script;
    if (first === undefined || !script.some(({ value }) => value.includes('<<'))) return args;
    const remote = readingState(REMOTE_WORKSPACE, new ActionList(), this.state.flow.work);
    const text = this.runArguments(script, { ...outer, remote });
    if (text === undefined) return args;
    // The server replaces digests with HMACs only in the source, and not in a command's facts.
    const summarized = { ...first, value: text.replace(SUMMARY_DIGEST, ELIDED) };
    return args.toSpliced(args.indexOf(first), script.length, summarized);
  }

  /** Whether the command only loads a tool's environment, as `eval "$(pyenv init -)"` does. */
  private isSetup(program: string, [only, ...others]: readonly Argument[]): boolean {
    if (!['eval', 'source', '.'].includes(program) || !only || others.length > 0) return false;
    return isEnvironmentSetup(this.source.slice(only.pos, only.end));
  }

  /**
   * Returns a command's facts. There are several sets for a push of several branches, if several
   * targets are possible, or if its subcommands do not fit into one.
   */
  private factsOf(name: Argument, args: readonly Argument[], outer: Outer): Facts[] {
    const program = programOf(name);
    const { flow, git, pipe, targets } = this.state;
    const inputs = (): string[] => this.inputsOf(outer).map(({ value }) => value);
    const input = (): string => [pipe.upstream, ...inputs()].join(';');
    const own = commandFacts(program, program === 'apply_patch' ? [] : args, input);
    const hasSucceeded = (): boolean => flow.hasSucceeded(outer.key);
    const isGit = program === 'git' && !own.dryRun;
    const all = isGit ? git.factsOf(args, !!outer.isOpen, hasSucceeded) : [{}];
    const environment = own.environment && (args.length > 0 || pipe.mayShowSecrets);
    const printed = pipe.isPrinted;
    const reached = targets.factsOf(program, args);
    const reach = targets.reachOf({
      program,
      args,
      path: name.value,
      dryRun: !!own.dryRun,
      inputs,
    });
    if (!own.dryRun) targets.noteSwitch(own.subcommands ?? [], args, outer.key);
    const groups = subcommandGroups(program, args, own.subcommands ?? []);
    return all.flatMap((facts) =>
      reached.flatMap((one) =>
        groups.map((subcommands) => ({
          ...withoutDefaults({ ...own, subcommands, environment, printed, ...facts, ...one }),
          ...reach,
        })),
      ),
    );
  }

  /** Adds a command's file actions, and applies its change of directory. */
  private addEffects(program: string, args: readonly Argument[], outer: Outer): void {
    const { key, isOpen } = outer;
    const { files, flow, pipe } = this.state;
    addFilesOf(program, args, files, pipe);
    addInstallsOf(program, args, files);
    const deletion = isOpen ? deletionOf(program, args) : undefined;
    if (deletion !== undefined) files.addDelete(pipe.paths(flow), deletion === 'tree');
    if (files.changes.isRecording) {
      const input = this.inputContentOf(outer);
      pipe.output.push(...addChangesOf(program, args, files.changes, input));
      const lister = isOpen ? pipe.lister(flow) : undefined;
      if (lister !== undefined) addListedChanges(program, args, lister, files.changes);
    }
    if (program === 'cd' || program === 'pushd') {
      const operand = args.find(({ value }) => !/^-./.test(value)) ?? known(flow.workspace.home);
      if (operand.value === '-') files.goBack();
      else flow.changeDirectory(key, operand);
    } else if (program === 'popd') files.goBack();
    else if (program === 'apply_patch') {
      for (const { value } of [...args, ...this.inputsOf(outer)]) files.addPatch(value);
      for (const arg of args) this.edits.push({ ...arg, text: summaryOf(arg.value) });
    }
  }

  /**
   * Reads arguments as a nested script, as for `sh -c` and `eval`. Returns the script's summarized
   * source, or undefined if it has nothing to summarize.
   */
  private runArguments(
    words: readonly Argument[],
    outer: Outer,
    language?: Language,
  ): string | undefined {
    const first = words[0];
    const last = words.at(-1);
    if (first === undefined || last === undefined) return undefined;
    const value = words.map((word) => word.value).join(' ');
    const computed = outer.computed || words.some((word) => word.computed);
    const text = this.nested({ value, computed }, outer, language);
    if (text === value) return undefined;
    const whole = withDigest(text, { value, computed }, this.source.slice(first.pos, last.end));
    this.edits.push({ pos: first.pos, end: last.end, text: `'${whole.replaceAll("'", "'\\''")}'` });
    return text;
  }

  /** Reads standard input as a nested script. Unknown input yields the unknown program. */
  private runInput(outer: Outer, language?: Language): void {
    const inputs = this.inputsOf(outer);
    if (inputs.length === 0) this.unknown(this.isDownloadInJob());
    for (const input of inputs) {
      const text = this.nested(input, outer, language);
      const document = outer.redirects.find((one) => one.type === 'HereDoc');
      if (document === undefined || inputs.length > 1) continue;
      this.scripts.add(document.pos);
      const { pos, end, text: written } = document.body;
      if (text !== input.value)
        this.edits.push({ pos, end, text: withDigest(text, input, written) });
    }
  }

  private inputsOf({ redirects, input }: Outer): readonly Text[] {
    const { flow } = this.state;
    if (input !== undefined) return input;
    return redirects.flatMap((one): Text[] => {
      if (one.type === 'HereString') return one.target ? valuesOf(one.target, flow) : [];
      if (one.type !== 'HereDoc') return [];
      const { parts, text } = one.body;
      return parts ? joined(parts, flow) : [{ value: text, computed: false }];
    });
  }

  /** Returns what is known to be in a command's standard input. */
  private inputContentOf(outer: Outer): Input {
    const { files, flow, pipe } = this.state;
    const read = outer.redirects.flatMap((one) =>
      one.type === 'Redirect' && one.operator === '<' && one.target
        ? valuesOf(one.target, flow)
        : [],
    );
    const own = [
      ...read.flatMap((file) => files.changes.contentOf(file)),
      ...this.inputsOf(outer).map(({ value }) => ({ text: value })),
    ];
    return { take: () => [...pipe.takeInput(), ...own.splice(0)] };
  }

  /** Reads a nested script, and returns its summarized source. */
  private nested(
    { value, computed }: Text,
    { depth, remote }: Pick<Outer, 'depth' | 'remote'>,
    language?: Language,
  ): string {
    requireDepth(depth + 1);
    if (computed) requireTracked(value);
    this.state.flow.work.spendOnScript(value);
    const script = new Script(value, remote ?? this.state, depth + 1, computed || this.isComputed);
    return language === undefined ? script.scan() : script.scanAs(language);
  }

  /** Returns the argument, or a placeholder if it contains file content that was summarized. */
  private edited(arg: Argument): Argument {
    const covers = ({ pos, end }: Edit): boolean => pos <= arg.pos && arg.end <= end;
    const isEdited = /<<|\*\*\* |@['"]\r?\n/.test(arg.value) && this.edits.some(covers);
    return isEdited ? { ...arg, value: ELIDED } : arg;
  }

  /** Adds the file reads and writes of a redirection. */
  private redirect({ operator, target, descriptor }: Redirect): void {
    const { files, pipe } = this.state;
    const isOutput = descriptor?.type !== 'FileDescriptor' || descriptor.value === 1;
    for (const path of target ? this.valuesOf(target) : []) {
      this.state.flow.work.spendOnWords(guessesOf(path));
      const isDescriptor = operator.endsWith('&') && /^\d*-?$/.test(path.value);
      if (isDescriptor || path.value === ELIDED || /^[<>]\(/.test(path.value)) continue;
      const overwrites = /^&?>[|&]?$/.test(operator);
      if (overwrites) files.addOverwrite(path);
      else if (operator.includes('>')) files.add('file:write', path);
      if (operator.includes('<')) files.add('file:read', path, { printed: pipe.isPrinted });
      else files.changes.redirect(path, isOutput ? [...pipe.output] : [], !overwrites);
    }
  }

  /** Replaces a here-document's data with its summary. */
  private hide({ pos, body }: HereDoc): void {
    if (this.scripts.has(pos) || body.text === '') return;
    // Command substitutions in a here-document are executed, so they stay visible to an approver.
    const commands = (body.parts ?? []).filter(({ text, type }) => {
      return type !== 'Literal' && /\$\(|`/.test(text);
    });
    const text = [summaryOf(body.text), ...commands.map((part) => part.text), ''].join('\n');
    this.edits.push({ pos: body.pos, end: body.end, text });
  }

  /** Not every use of a variable is resolved, so a path that is assigned to one counts as read. */
  private mayBeRead(word: Word): void {
    for (const { value, computed } of valuesOf(word, this.state.flow)) {
      addIfPath({ value, computed }, this.state.files);
    }
  }

  /** Whether a job pipes a download into this shell, as in `curl URL | sh`, to install a tool. */
  private isDownloadInJob(): boolean {
    const { flow, pipe } = this.state;
    return flow.workspace.job !== undefined && DOWNLOAD.test(pipe.upstream);
  }

  /** Adds a run of the unknown program, which stands for code that cannot be read in advance. */
  private unknown(isDownload = false): void {
    const subcommands = isDownload && { subcommands: [DOWNLOADED_SCRIPT] };
    this.state.actions.add({ ...runOf(UNKNOWN_PROGRAM, [], true), ...subcommands });
  }
}

/**
 * Returns a nested script's summarized `text`. If the script has substitutions such as `$(…)`,
 * `text` has only placeholders for them, so two different scripts could look alike and share an
 * approval. A digest of the `written` original is then appended.
 */
function withDigest(text: string, source: Text, written: string): string {
  return source.computed ? `${text}\n# ${summaryOf(written)}\n` : text;
}

/**
 * Returns a wrapper's subcommands. `cmd /c` or `pwsh -Command` tells a rule that the commands
 * inside are decided too.
 */
function wrapperSubcommands(program: string, args: readonly Text[], inner: Inner): string[] {
  if (!('language' in inner)) return [program];
  const own = subcommandsOf(
    program,
    args.map(({ value }) => value),
  );
  return [...own, `${program} ${inner.language === 'cmd' ? '/c' : '-Command'}`];
}
