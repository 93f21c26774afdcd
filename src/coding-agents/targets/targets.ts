/**
 * Finds the targets of a command, such as its Kubernetes context, as its tool does: from flags,
 * then variables, then files.
 *
 * Each lookup returns every possible value, in which an empty string means unset and `?` unknown. A
 * *switch*, such as `kubectl config use-context`, changes the target of the call's later commands.
 * It can fail, so the earlier target stays possible unless `&&` joins the commands.
 */
import { type Facts, TARGET_NAMES_MAX, UNKNOWN } from '../hooks/facts.js';
import type { Files, Text } from '../hooks/files.js';
import { isWindowsPath, windowsFolder } from '../hooks/paths.js';
import { hasTooMany } from '../hooks/too-many.js';
import type { JobWorkspace } from '../hooks/workspace.js';
import type { Flow } from '../shell/flow.js';
import { known } from '../shell/variables.js';
import { DockerDaemons, withUnknownHost } from './docker-daemon.js';
import {
  assignmentsOf,
  bounded,
  INHERITED,
  LOADED,
  possibleValues,
  SELECTORS,
  VALUES_MAX,
  valuesIn,
  variablesOf,
} from './environment.js';
import { currentContextIn, namespaceIn } from './kubeconfig.js';
import { DOTENV_FILES, LocalDatabases } from './local-database.js';
import { fitting, isName, namedNamespaces, type Selection } from './names.js';
import { flag, ownArguments } from './options.js';
import { targetsOf } from './programs.js';
import { reachOf, type SimpleCommand } from './reach.js';
import type { Invocation, Source } from './tools.js';

/** Bounds the reads of one call. People list a file for each cluster in `KUBECONFIG`. */
export const FILES_MAX = 256;
/**
 * Bounds the passes over files. A file has a current context and the namespaces of a few others.
 */
const SELECTIONS_MAX = 4 * FILES_MAX;
/** Bounds the work for each later command. Beyond it, what the files select is unknown. */
export const SWITCHES_MAX = 64;
/**
 * Bounds the characters in all paths that one call looks up, because each command can search
 * a long `KUBECONFIG`. Beyond it, what the files select is unknown.
 */
const SEARCHED_MAX = 4_000_000;
/** The fixed cost of looking up a path, in characters. */
const LOOKUP_COST = 100;
/** The cost of searching one variable for a target, in the steps of `Work`. */
const VARIABLE_STEPS = 16;
/** Keeps a joined path within `PATH_LENGTH_MAX`. */
const STEP_LENGTH_MAX = 1_024;
/** Commands that select a context whose name they choose themselves. */
const SIGNS_IN =
  / (?:update-kubeconfig|get-credentials|write-kubeconfig|kubeconfig save|kube login)$|^oc login$/;
/** Options of a switch whose value could pass for the selected name. */
const TAKES_VALUE = /^--?(?:[nsv]|kubeconfig|namespace|context|cluster|user|state|\w+-timeout)$/;
const TARGET_FLAGS = ['--context', '--kube-context', '--profile', '--project'];
/** The AWS CLI accepts any unambiguous start of an option. */
const SHORT_PROFILE_FLAGS: Readonly<Record<string, readonly string[]>> = {
  aws: ['--prof', '--profi', '--profil'],
  eksctl: ['-p'],
  serverless: ['--aws-profile'],
  sls: ['--aws-profile'],
};
/** Programs with Helm's options, whose `--context` means something else. */
const LIKE_HELM = /^(?:helm|helmfile|skaffold)$/;
const HAS_FLAG = /--(?:(?:kube-)?context|kubeconfig|profile)\b/;
/** Matches a list of arguments, such as `$@` and `${options[@]}`. */
const LIST = /^\$\{?(?:\w+\[)?[@*]/;

/** An earlier command of the call that changes what a file selects. */
interface Switch {
  readonly target: Source;
  /** Identifies the command in a chain. */
  readonly key: object;
  readonly paths: readonly string[];
  readonly values: readonly string[];
}

/**
 * Sees the commands of one tool call in order. `flow` has their variables, and tells which earlier
 * commands must have succeeded. `possible` calls the method that is named after each kind of
 * target, such as `kubeContext` or `awsProfile`.
 */
export class Targets {
  private readonly switches: Switch[] = [];
  /** What each file that was read selects. */
  private readonly selections = new Map<string, string>();
  private readonly texts = new Map<string, string | undefined>();
  private readonly daemons = new DockerDaemons();
  private searched = 0;
  /** A lookup has reached a limit, so that any later target may be incomplete. */
  private isBeyondLimit = false;
  private databases:
    | { readonly key: readonly unknown[]; readonly found: LocalDatabases }
    | undefined;

  constructor(
    private readonly files: Files,
    private readonly flow: Flow,
  ) {}

  /**
   * Returns the facts `variables` and the targets, once for each possible combination of targets.
   */
  factsOf(program: string, all: readonly Text[]): Facts[] {
    const args = ownArguments(all);
    let combinations: Facts[] = [{ variables: variablesOf(this.flow.environment) }];
    for (const target of targetsOf(program)) {
      const found = this.possible(target, { program, args });
      const names = [...new Set(bounded(found).map((one) => (isName(one) ? one : UNKNOWN)))];
      combinations = combinations.flatMap((one) =>
        names.map((name) => ({ [target]: name, ...one })),
      );
    }
    return combinations;
  }

  /**
   * Returns the facts of `reach.ts`, and in a job also whether its daemon and database are local.
   */
  reachOf(command: SimpleCommand): Facts {
    const variable = (name: string): string[] => this.variable(name);
    const reach = this.withUnknownBeyondLimit(reachOf(command, this.selection(), variable));
    const { job, home } = this.flow.workspace;
    if (job === undefined) return reach;
    const fileText = (name: string): string | undefined =>
      this.textOf(`${variable('DOCKER_CONFIG')[0] || `${home}/.docker`}/${name}`);
    const isComplete = (): boolean => !this.isBeyondLimit;
    if (this.daemons.mayBeRemote(command, { variable, fileText, isComplete })) {
      return { ...reach, destinations: withUnknownHost(reach.destinations) };
    }
    const isLocal = this.localDatabases(job).isLocal(command) && isComplete();
    return isLocal ? { localDatabase: true, ...reach } : reach;
  }

  /** Adds the unknown target after a limit, because some lookups leave out what is unknown. */
  private withUnknownBeyondLimit(reach: Facts): Facts {
    if (!this.isBeyondLimit || reach.targets === undefined) return reach;
    return {
      ...reach,
      targets: fitting([...new Set([...reach.targets, UNKNOWN])], TARGET_NAMES_MAX),
    };
  }

  private localDatabases(job: JobWorkspace): LocalDatabases {
    const { environment } = this.flow;
    const paths = DOTENV_FILES.flatMap((name) => this.paths(name));
    const dotenv = paths.map((path) => this.textOf(path));
    const key = [environment, ...dotenv];
    const cached = this.databases;
    if (cached?.key.length === key.length && key.every((one, at) => one === cached.key[at])) {
      return cached.found;
    }
    this.databases = { key, found: new LocalDatabases({ job, environment, dotenv }) };
    return this.databases.found;
  }

  private selection(): Selection {
    const { environment, work, workspace } = this.flow;
    const variables = assignmentsOf(environment);
    work.spend(variables.length * VARIABLE_STEPS);
    return {
      variables,
      inherited: (name) =>
        valuesIn(environment, name).includes(INHERITED)
          ? (workspace.variable?.(name) ?? UNKNOWN)
          : '',
      selected: (source, invocation) => this.possible(source, invocation),
      // A device without a cluster must not make every deployment doubtful.
      defaults: () =>
        [
          ...this.kubeContext([], 'kubectl'),
          ...this.namespace([], 'kubectl'),
          ...this.gcloudProject([]),
        ].filter((one) => one !== UNKNOWN),
    };
  }

  private possible(source: Source, { program, args }: Invocation): string[] {
    const found = this[source](args, program);
    return mayHideFlag(program, args) ? [...found, UNKNOWN] : found;
  }

  /** Notes a command that selects the target of later ones. */
  noteSwitch(subcommands: readonly string[], args: readonly Text[], key: object): void {
    if (this.exceeds(this.switches.length, SWITCHES_MAX)) return;
    const runs = (pattern: RegExp): boolean => subcommands.some((one) => pattern.test(one));
    if (runs(/^(?:terraform|tofu) workspace (?:select|new)$/)) {
      const paths = this.workspaceFiles(args);
      this.switches.push({ target: 'terraformWorkspace', key, paths, values: lastOperand(args) });
      return;
    }
    const namespaces = runs(/^kubens .|^kubectl ns .|^oc project ./)
      ? lastOperand(args)
      : undefined;
    const namespace = runs(/ config set-context$/) ? flag(args, '--namespace') : namespaces;
    if (namespace) this.switches.push({ target: 'namespace', key, paths: [], values: namespace });
    if (
      runs(/^gcloud config set$/) &&
      args.some(({ value }) => /^(?:core\/)?project$/.test(value))
    ) {
      this.switches.push({ target: 'gcloudProject', key, paths: [], values: lastOperand(args) });
    } else if (runs(/^gcloud config configurations activate$/)) {
      const values = lastOperand(args).flatMap((name) => this.configuredProject(name));
      this.switches.push({ target: 'gcloudProject', key, paths: [], values });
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
    const isHelm = LIKE_HELM.test(program);
    const current = (): string[] => this.kubeconfigs(args).flatMap((one) => this.firstContext(one));
    const named = isHelm
      ? (flag(args, '--kube-context') ?? this.variable('HELM_KUBECONTEXT'))
      : (flag(args, '--context', '--kubecontext') ?? ['']);
    // These replace the context's cluster.
    const server = isHelm
      ? (flag(args, '--kube-apiserver') ?? this.variable('HELM_KUBEAPISERVER'))
      : flag(args, '--server', '--cluster', ...(program === 'stern' ? [] : ['-s']));
    const hasServer = server?.some(Boolean) || args.some(({ value }) => value.startsWith('-shttp'));
    return [...orElse(named, current), ...(hasServer ? [UNKNOWN] : [])];
  }

  private namespace(args: readonly Text[], program: string): string[] {
    const named = namedNamespaces(args);
    if (named !== undefined) return named;
    const ofContext = (): string[] => {
      const paths = this.kubeconfigs(args).flatMap((list) =>
        list.flatMap((one) => this.paths(one)),
      );
      const names = this.kubeContext(args, program).flatMap((context) =>
        paths.map((path) =>
          this.read(`namespace ${context}`, path, (text) => namespaceIn(text, context)),
        ),
      );
      // An unknown context is already a target of its own.
      return this.afterSwitches(
        'namespace',
        names.filter((one) => one !== UNKNOWN),
      );
    };
    return orElse(LIKE_HELM.test(program) ? this.variable('HELM_NAMESPACE') : [''], ofContext);
  }

  private gcloudProject(args: readonly Text[]): string[] {
    const active = (): string[] =>
      this.gcloudFiles('active_config').map((path) => this.read('active', path, plainNameIn));
    const configured = (): string[] => {
      const named = flag(args, '--configuration') ?? this.variable('CLOUDSDK_ACTIVE_CONFIG_NAME');
      const names = orElse(orElse(named, active), () => ['default']);
      const projects = names.flatMap((name) => this.configuredProject(name));
      return named.some(Boolean) ? projects : this.afterSwitches('gcloudProject', projects);
    };
    const named = flag(args, '--project', '--project_id');
    return orElse(named ?? this.variable('CLOUDSDK_CORE_PROJECT'), configured);
  }

  private configuredProject(configuration: string): string[] {
    if (configuration === UNKNOWN) return [UNKNOWN];
    return this.gcloudFiles(`configurations/config_${configuration}`).map((path) =>
      this.read('project', path, (text) => /^project *= *([\w.:-]+)/m.exec(text)?.[1] ?? ''),
    );
  }

  private gcloudFiles(name: string): string[] {
    const { workspace } = this.flow;
    if (workspace.variable === undefined) return [UNKNOWN];
    const usual = `${windowsFolder('APPDATA', workspace) ?? '~/.config'}/gcloud`;
    const folders = orElse(this.variable('CLOUDSDK_CONFIG'), () => [usual]);
    return folders.flatMap((folder) => this.paths(folder, name));
  }

  /** Applies the earlier switches of a source that do not depend on which file is in use. */
  private afterSwitches(source: Source, before: string[]): string[] {
    if (this.exceeds(this.switches.length, SWITCHES_MAX)) return [UNKNOWN];
    return this.switches
      .filter(({ target }) => target === source)
      .reduce(
        (names, { key, values }) => [...(this.flow.hasSucceeded(key) ? [] : names), ...values],
        before,
      );
  }

  /** Returns each list of kubeconfig files that the command may use. */
  private kubeconfigs(args: readonly Text[]): string[][] {
    const separator = isWindowsPath(this.flow.workspace.directory) ? ';' : ':';
    const usual = (): string[] =>
      valuesIn(this.flow.environment, 'HOME').map((home) =>
        home === INHERITED ? '~/.kube/config' : UNKNOWN,
      );
    const lists = orElse(flag(args, '--kubeconfig') ?? this.variable('KUBECONFIG'), usual);
    return lists.map((list) => {
      if (!this.maySearch(list.length)) return [UNKNOWN];
      const paths = list.split(separator).filter(Boolean);
      return this.exceeds(paths.length, FILES_MAX) ? [UNKNOWN] : paths;
    });
  }

  /** Returns the current context of the first file that has one. */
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
    const isUnknown = (step: string): boolean =>
      step === UNKNOWN || hasTooMany(step) || this.exceeds(step.length, STEP_LENGTH_MAX);
    if (steps.some(isUnknown)) return [UNKNOWN];
    if (!this.maySearch(LOOKUP_COST)) return [UNKNOWN];
    const paths = this.files.after(steps.map(known)) ?? [UNKNOWN];
    const isFew = this.maySearch(paths.join('').length) && !this.exceeds(paths.length, VALUES_MAX);
    return isFew ? paths : [UNKNOWN];
  }

  private maySearch(characters: number): boolean {
    this.searched += characters;
    return !this.exceeds(this.searched, SEARCHED_MAX);
  }

  /** Compares a count with its limit, and notes if the count is larger. */
  private exceeds(count: number, countMax: number): boolean {
    this.isBeyondLimit ||= count > countMax;
    return count > countMax;
  }

  /** What a file selects after the call's earlier commands. Empty if it selects nothing. */
  private selected(target: Source, path: string): readonly string[] {
    if (path === UNKNOWN || this.exceeds(this.switches.length, SWITCHES_MAX)) return [UNKNOWN];
    const parse = target === 'kubeContext' ? currentContextIn : plainNameIn;
    let names: readonly string[] = [this.read(target, path, parse)];
    for (const one of this.switches) {
      const mayApply = one.paths.includes(path) || one.paths.includes(UNKNOWN);
      if (one.target !== target || !mayApply) continue;
      // A switch can fail, and then the earlier target stays.
      const isCertain = one.paths.includes(path) && this.flow.hasSucceeded(one.key);
      names = isCertain ? one.values : [...names, ...one.values];
    }
    return names;
  }

  /** Parses a file, and caches the result. `subject` identifies what `parse` finds. */
  private read(subject: string, path: string, parse: (text: string) => string): string {
    const text = this.textOf(path);
    if (text === undefined) return UNKNOWN;
    const key = `${subject} ${path}`;
    if (!this.selections.has(key) && !this.exceeds(this.selections.size + 1, SELECTIONS_MAX)) {
      this.selections.set(key, parse(text));
    }
    return this.selections.get(key) ?? UNKNOWN;
  }

  /** Reads a file. Undefined if it cannot be read, or an earlier command of the call changes it. */
  private textOf(path: string): string | undefined {
    if (path === UNKNOWN || !this.files.canInspect(path)) return undefined;
    if (!this.texts.has(path) && !this.exceeds(this.texts.size + 1, FILES_MAX)) {
      this.texts.set(path, this.flow.workspace.readText?.(path));
    }
    return this.texts.get(path);
  }

  private variable(name: string): string[] {
    const { environment, workspace } = this.flow;
    return valuesIn(environment, name).map((value) => {
      if (value !== INHERITED) return value === LOADED ? UNKNOWN : value;
      return workspace.variable?.(name) ?? (SELECTORS.includes(name) ? UNKNOWN : '');
    });
  }
}

/**
 * Returns a file's text if it is only a name. Anything else stays on the device, because the
 * command chooses the file.
 */
function plainNameIn(text: string): string {
  return /^[\w.-]*$/.test(text.trim()) ? text.trim() : UNKNOWN;
}

/** Replaces an empty value, which these tools treat as not set. */
function orElse(values: readonly string[], fallback: () => readonly string[]): string[] {
  return bounded([...values.filter(Boolean), ...(values.includes('') ? fallback() : [])]);
}

/**
 * Whether a variable may hold a flag that selects the target, as in `kubectl $FLAGS apply` and
 * `kubectl apply "$@"`, but not in `kubectl logs $POD`.
 */
function mayHideFlag(program: string, args: readonly Text[]): boolean {
  if (args[0]?.computed && args[0].value.startsWith('$')) return true;
  // Terraform's only such flag, `-chdir`, comes first.
  if (/^(?:terra|tofu)/.test(program) || flag(args, ...TARGET_FLAGS)) return false;
  return args.some(
    ({ value, computed, guesses = [] }) =>
      computed &&
      value.startsWith('$') &&
      (LIST.test(value) || guesses.some((one) => HAS_FLAG.test(one) || hasTooMany(one))),
  );
}

function lastOperand(args: readonly Text[]): string[] {
  const operand = args.findLast(
    ({ value }, at) => !/^-./.test(value) && !TAKES_VALUE.test(args[at - 1]?.value ?? ''),
  );
  return possibleValues(operand ?? known(UNKNOWN));
}
