/**
 * Tracks the environment variables that a command line sets, with every value that each can have.
 * They yield the fact `variables`, and can select a command's target, as `AWS_PROFILE` does.
 */
import { UNKNOWN, VARIABLE_LENGTH_MAX, VARIABLES_MAX } from '../hooks/facts.js';
import type { Text } from '../hooks/files.js';

/** The variable may still have the value that the agent has. */
export const INHERITED = Symbol('inherited');
/** Something that is not inspected, such as a sourced file, may have set the variable. */
export const LOADED = Symbol('loaded');

type Value = string | typeof INHERITED | typeof LOADED;
/** The possible values by name. The map is never changed in place. An empty value means unset. */
export type Environment = ReadonlyMap<string, readonly Value[]>;

/** Bounds the cost of branches. Each value of a target becomes an action. */
const VALUES_MAX = 8;
/** Bounds the cost of each assignment, which copies the map. */
const NAMES_MAX = 128;
/** The variables by which a file usually selects a target. */
export const SELECTORS = ['KUBECONFIG', 'AWS_PROFILE', 'TF_WORKSPACE'];
/** Wrappers that give their command variables from elsewhere, or another user's files. */
const LOADERS = /^(?:sudo|doas|su|direnv|dotenvx?|op|doppler|infisical|chamber|mise|devbox)$/;
/** What `source` and `eval` get to select a language's tools, and no target. */
const TOOLCHAIN = /\/activate\b|nvm\.sh|\.cargo\/env|env init|shellenv|fnm env|conda|ssh-agent/;

/** The texts that a word can stand for. */
export function possibleValues({ value, computed, guesses }: Text): string[] {
  if (!computed) return [value];
  return bounded((guesses ?? ['']).map((one) => (/^$|[$`*{]/.test(one) ? UNKNOWN : one)));
}

/** Removes duplicates, and replaces the values beyond the limit with the unknown one. */
export function bounded<One extends Value>(values: readonly One[]): (One | string)[] {
  const distinct = [...new Set(values)];
  return distinct.length > VALUES_MAX ? [...distinct.slice(0, VALUES_MAX - 1), UNKNOWN] : distinct;
}

export function valuesIn(environment: Environment, name: string): readonly Value[] {
  return environment.get(name) ?? [environment.size >= NAMES_MAX ? LOADED : INHERITED];
}

export function withValues(
  environment: Environment,
  name: string,
  values: readonly Value[],
): Environment {
  if (environment.size >= NAMES_MAX && !environment.has(name)) return environment;
  return new Map(environment).set(name, values.length === 0 ? [UNKNOWN] : bounded(values));
}

/** The environment after a branch that may or may not have run. */
export function mergedEnvironments(one: Environment, other: Environment): Environment {
  if (one === other) return one;
  const names = [...new Set([...one.keys(), ...other.keys()])].slice(0, NAMES_MAX);
  return new Map(
    names.map((name) => {
      const first = valuesIn(one, name);
      const second = valuesIn(other, name);
      return [name, first === second ? first : bounded([...first, ...second])];
    }),
  );
}

/**
 * Marks the selectors as possibly changed, after `source`, or after an `eval` or `export` of what
 * is known only at run time.
 */
export function afterLoading(environment: Environment, command = ''): Environment {
  if (TOOLCHAIN.test(command.slice(0, VARIABLE_LENGTH_MAX))) return environment;
  return SELECTORS.reduce(
    (all, name) => withValues(all, name, [...valuesIn(all, name), LOADED]),
    environment,
  );
}

/** Applies the words that have the form `NAME=value`. */
export function withAssignments(environment: Environment, words: readonly Text[]): Environment {
  let all = environment;
  for (const word of words) {
    const [start, name] = /^([A-Za-z_]\w*)=/.exec(word.value) ?? [];
    if (start !== undefined && name !== undefined) {
      const guesses = word.guesses?.map((one) => one.slice(start.length));
      const text = { value: word.value.slice(start.length), computed: word.computed, guesses };
      all = withValues(all, name, possibleValues(text));
    }
  }
  return all;
}

/** The environment of a wrapper's command. `options` are the arguments before that command. */
export function insideWrapper(
  environment: Environment,
  program: string,
  options: readonly Text[],
): Environment {
  let all = LOADERS.test(program) ? afterLoading(environment) : environment;
  for (const [at, option] of options.entries()) {
    const { value } = option;
    const previous = options[at - 1]?.value ?? '';
    if (program === 'env') {
      const unset = /^(?:-u|--unset)$/.test(previous)
        ? value
        : /^(?:-u|--unset=)(\w+)$/.exec(value)?.[1];
      if (unset !== undefined) all = withValues(all, unset, ['']);
      else if (/^(?:-i?|--ignore-environment)$/.test(value)) all = afterLoading(new Map());
    } else if (program === 'aws-vault' && at > 0 && /^[^-][^=]*$/.test(value)) {
      const isProfile = !/^(?:-d|--duration|--region)$/.test(previous);
      if (isProfile) all = withValues(all, 'AWS_VAULT', possibleValues(option));
    }
  }
  return withAssignments(all, options);
}

/** Consecutive commands usually share their environment. */
const cachedVariables = new WeakMap<Environment, string[]>();

/** The fact `variables`. If there are too many, the last ones are kept. */
export function variablesOf(environment: Environment): string[] {
  const variables = cachedVariables.get(environment) ?? latestEntries(environment).reverse();
  cachedVariables.set(environment, variables);
  return variables;
}

function latestEntries(environment: Environment): string[] {
  const all = new Set<string>();
  for (const [name, values] of [...environment].reverse()) {
    for (const value of values.toReversed()) {
      if (typeof value !== 'string' || value === '') continue;
      // Several lines can be a file's content, which never leaves the device.
      const forms = [`${name}=${value}`, `${name}=${UNKNOWN}`];
      const fits = (one: string) => one.length <= VARIABLE_LENGTH_MAX && !/\p{Cc}/u.test(one);
      all.add(forms.find(fits) ?? UNKNOWN);
      if (all.size > VARIABLES_MAX) return [...[...all].slice(0, VARIABLES_MAX - 1), UNKNOWN];
    }
  }
  return [...all];
}
