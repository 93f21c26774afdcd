/**
 * Finds the Kubernetes context, AWS profile and Terraform workspace of a command as those tools do:
 * from flags, then variables, then files. Each lookup returns every possible value.
 */
import { type Facts, type Target, UNKNOWN, VARIABLE_LENGTH_MAX } from '../hooks/facts.js';
import type { Files, Text } from '../hooks/files.js';
import { isWindowsPath } from '../hooks/paths.js';
import type { Flow } from '../shell/flow.js';
import { known } from '../shell/variables.js';
import {
  bounded,
  INHERITED,
  LOADED,
  possibleValues,
  SELECTORS,
  valuesIn,
  variablesOf,
} from './environment.js';
import { currentContextIn } from './kubeconfig.js';
import { targetsOf } from './programs.js';

/** Bounds the reads of one call. People list a file for each cluster in `KUBECONFIG`. */
const FILES_MAX = 64;
/** Bounds the work for each later command. Beyond it, what the files select is unknown. */
const SWITCHES_MAX = 64;
/**
 * Bounds the characters in all paths that one call looks up, because each command can search
 * a long `KUBECONFIG`. Beyond it, what the files select is unknown.
 */
const SEARCHED_MAX = 1_000_000;
/** The fixed cost of looking up a path, in characters. */
const LOOKUP_COST = 100;
/** Keeps a joined path within `PATH_LENGTH_MAX`. */
const STEP_LENGTH_MAX = 1_024;
/** Excludes placeholders, such as the `{}` and `%` of `xargs`. */
const NAME = /^[\p{L}\p{N}_][^\p{Cc}{}]*$/u;
/** Commands that select a context whose name they choose themselves. */
const SIGNS_IN =
  / (?:update-kubeconfig|get-credentials|write-kubeconfig|kubeconfig save|kube login)$|^oc login$/;
/** Options of a switch whose value could pass for the selected name. */
const TAKES_VALUE = /^--?(?:[nsv]|kubeconfig|namespace|context|cluster|user|state|\w+-timeout)$/;
const TARGET_FLAGS = ['--context', '--kube-context', '--profile'];
/** The AWS CLI accepts any unambiguous start of an option. */
const SHORT_PROFILE_FLAGS: Readonly<Record<string, readonly string[]>> = {
  aws: ['--prof', '--profi', '--profil'],
  eksctl: ['-p'],
};
const HAS_FLAG = /--(?:(?:kube-)?context|kubeconfig|profile)\b/;
/** Such as `$@` and `${options[@]}`. */
const LIST = /^\$\{?(?:\w+\[)?[@*]/;

/** An earlier command of the call that changes what a file selects. */
interface Switch {
  readonly target: Target;
  /** Identifies the command in a chain. */
  readonly key: object;
  readonly paths: readonly string[];
  readonly values: readonly string[];
}

export class Targets {
  private readonly switches: Switch[] = [];
  /** What each file that was read selects. */
  private readonly selections = new Map<string, string>();
  private searched = 0;

  constructor(
    private readonly files: Files,
    private readonly flow: Flow,
  ) {}

  /** One entry for each possible combination of targets. */
  factsOf(program: string, all: readonly Text[]): Facts[] {
    const end = all.findIndex(({ value }) => value === '--');
    const args = end < 0 ? all : all.slice(0, end);
    let combinations: Facts[] = [{ variables: variablesOf(this.flow.environment) }];
    for (const target of targetsOf(program)) {
      const found = this[target](args, program).map((one) =>
        one.length <= VARIABLE_LENGTH_MAX && NAME.test(one) ? one : UNKNOWN,
      );
      const names = bounded(mayHideFlag(program, args) ? [...found, UNKNOWN] : found);
      combinations = combinations.flatMap((one) =>
        names.map((name) => ({ [target]: name, ...one })),
      );
    }
    return combinations;
  }

  /** Notes a command that selects the target of later ones. */
  noteSwitch(subcommands: readonly string[], args: readonly Text[], key: object): void {
    if (this.switches.length > SWITCHES_MAX) return;
    const runs = (pattern: RegExp): boolean => subcommands.some((one) => pattern.test(one));
    if (runs(/^(?:terraform|tofu) workspace (?:select|new)$/)) {
      const paths = this.workspaceFiles(args);
      this.switches.push({ target: 'terraformWorkspace', key, paths, values: lastOperand(args) });
      return;
    }
    const isNamed =
      runs(/^(?:kubectl|oc) config (?:use|use-context|set current-context)$|^kubectl ctx ./) ||
      (subcommands[0] === 'kubectx' && args.length === 1 && !/^-./.test(args[0]?.value ?? ''));
    if (!isNamed && !runs(SIGNS_IN)) return;
    const values = isNamed ? lastOperand(args) : (flag(args, '--alias') ?? [UNKNOWN]);
    const paths = this.kubeconfigs(args).flatMap(([first = '']) => this.paths(first));
    this.switches.push({ target: 'kubeContext', key, paths, values });
  }

  private kubeContext(args: readonly Text[], program: string): string[] {
    const isHelm = program === 'helm';
    const current = (): string[] => this.kubeconfigs(args).flatMap((one) => this.firstContext(one));
    const named = isHelm
      ? (flag(args, '--kube-context') ?? this.variable('HELM_KUBECONTEXT'))
      : (flag(args, '--context') ?? ['']);
    // These replace the context's cluster.
    const server = isHelm
      ? (flag(args, '--kube-apiserver') ?? this.variable('HELM_KUBEAPISERVER'))
      : flag(args, '--server', '-s', '--cluster');
    const hasServer = server?.some(Boolean) || args.some(({ value }) => value.startsWith('-shttp'));
    return [...orElse(named, current), ...(hasServer ? [UNKNOWN] : [])];
  }

  /** Each possible list of files. */
  private kubeconfigs(args: readonly Text[]): string[][] {
    const separator = isWindowsPath(this.flow.workspace.directory) ? ';' : ':';
    const usual = (): string[] =>
      valuesIn(this.flow.environment, 'HOME').map((home) =>
        home === INHERITED ? '~/.kube/config' : UNKNOWN,
      );
    const lists = orElse(flag(args, '--kubeconfig') ?? this.variable('KUBECONFIG'), usual);
    return lists.map((list) =>
      this.maySearch(list.length) ? list.split(separator, FILES_MAX).filter(Boolean) : [UNKNOWN],
    );
  }

  /** The first file that has a current context wins. */
  private firstContext([first, ...others]: readonly string[]): string[] {
    if (first === undefined) return [UNKNOWN];
    const names = this.paths(first).flatMap((path) => this.selected('kubeContext', path));
    return orElse(names, () => this.firstContext(others));
  }

  private awsProfile(args: readonly Text[], program: string): string[] {
    const named = flag(args, '--profile', ...(SHORT_PROFILE_FLAGS[program] ?? []));
    return orElse(named ?? this.variable('AWS_VAULT'), () => {
      // Tools disagree on which of the two variables wins.
      const legacy = this.variable('AWS_DEFAULT_PROFILE');
      const profiles = orElse(this.variable('AWS_PROFILE'), () =>
        orElse(legacy, () => ['default']),
      );
      // Keys in the environment override both, and do not show their account.
      const hasKeys = this.variable('AWS_ACCESS_KEY_ID').some(Boolean);
      return [...profiles, ...legacy.filter(Boolean), ...(hasKeys ? [UNKNOWN] : [])];
    });
  }

  private terraformWorkspace(args: readonly Text[]): string[] {
    const saved = (): string[] =>
      this.workspaceFiles(args).flatMap((path) => this.selected('terraformWorkspace', path));
    return orElse(orElse(this.variable('TF_WORKSPACE'), saved), () => ['default']);
  }

  private workspaceFiles(args: readonly Text[]): string[] {
    const folders = orElse(this.variable('TF_DATA_DIR'), () => ['.terraform']);
    return (flag(args, '-chdir') ?? ['.']).flatMap((directory) =>
      folders.flatMap((folder) => this.paths(directory, folder, 'environment')),
    );
  }

  private paths(...steps: readonly string[]): string[] {
    if (steps.some((one) => one === UNKNOWN || one.length > STEP_LENGTH_MAX)) return [UNKNOWN];
    if (!this.maySearch(LOOKUP_COST)) return [UNKNOWN];
    const paths = this.files.after(steps.map(known)) ?? [UNKNOWN];
    return this.maySearch(paths.join('').length) ? bounded(paths) : [UNKNOWN];
  }

  private maySearch(characters: number): boolean {
    this.searched += characters;
    return this.searched <= SEARCHED_MAX;
  }

  /** What a file selects after the call's earlier commands. Empty if it selects nothing. */
  private selected(target: Target, path: string): readonly string[] {
    if (path === UNKNOWN || this.switches.length > SWITCHES_MAX) return [UNKNOWN];
    let names: readonly string[] = [this.read(target, path)];
    for (const one of this.switches) {
      const mayApply = one.paths.includes(path) || one.paths.includes(UNKNOWN);
      if (one.target !== target || !mayApply) continue;
      // A switch can fail, and then the earlier target stays.
      const isCertain = one.paths.includes(path) && this.flow.hasSucceeded(one.key);
      names = isCertain ? one.values : [...names, ...one.values];
    }
    return names;
  }

  private read(target: Target, path: string): string {
    if (!this.files.canInspect(path)) return UNKNOWN;
    const key = `${target} ${path}`;
    if (!this.selections.has(key) && this.selections.size < FILES_MAX) {
      const text = this.flow.workspace.readText?.(path);
      const parse = target === 'kubeContext' ? currentContextIn : workspaceIn;
      this.selections.set(key, text === undefined ? UNKNOWN : parse(text));
    }
    return this.selections.get(key) ?? UNKNOWN;
  }

  private variable(name: string): string[] {
    const { environment, workspace } = this.flow;
    return valuesIn(environment, name).map((value) => {
      if (value !== INHERITED) return value === LOADED ? UNKNOWN : value;
      return workspace.variable?.(name) ?? (SELECTORS.includes(name) ? UNKNOWN : '');
    });
  }
}

/** Anything but a name stays on the device, because the command chooses the file. */
function workspaceIn(text: string): string {
  return /^[\w.-]*$/.test(text.trim()) ? text.trim() : UNKNOWN;
}

/** Replaces an empty value, which these tools treat as not set. */
function orElse(values: readonly string[], fallback: () => readonly string[]): string[] {
  return bounded([...values.filter(Boolean), ...(values.includes('') ? fallback() : [])]);
}

/** The last occurrence wins. */
function flag(args: readonly Text[], ...names: readonly string[]): string[] | undefined {
  const at = args.findLastIndex(({ value }) => names.includes(value.split('=', 1)[0] ?? ''));
  const option = args[at];
  if (option === undefined) return undefined;
  const start = option.value.indexOf('=') + 1;
  if (start === 0) return possibleValues(args[at + 1] ?? known(UNKNOWN));
  const guesses = option.guesses?.map((one) => one.slice(start));
  return possibleValues({ value: option.value.slice(start), computed: option.computed, guesses });
}

/** As in `kubectl $FLAGS apply` and `kubectl apply "$@"`, but not in `kubectl logs $POD`. */
function mayHideFlag(program: string, args: readonly Text[]): boolean {
  if (args[0]?.computed && args[0].value.startsWith('$')) return true;
  // Terraform's only such flag, `-chdir`, comes first.
  if (/^(?:terra|tofu)/.test(program) || flag(args, ...TARGET_FLAGS)) return false;
  return args.some(
    ({ value, computed, guesses = [] }) =>
      computed &&
      value.startsWith('$') &&
      (LIST.test(value) || guesses.some((one) => HAS_FLAG.test(one))),
  );
}

function lastOperand(args: readonly Text[]): string[] {
  const operand = args.findLast(
    ({ value }, at) => !/^-./.test(value) && !TAKES_VALUE.test(args[at - 1]?.value ?? ''),
  );
  return possibleValues(operand ?? known(UNKNOWN));
}
