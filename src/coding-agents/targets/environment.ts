/**
 * Tracks the environment variables that a command line sets, with every value that each can have.
 * They yield the fact `variables`, and can select a command's target, as `AWS_PROFILE` does.
 */
import { requireFewVariables } from '../hooks/actions.js';
import { UNKNOWN, VARIABLE_LENGTH_MAX, VARIABLES_MAX } from '../hooks/facts.js';
import type { Text } from '../hooks/files.js';
import { hasTooMany, TOO_MANY } from '../hooks/too-many.js';

/** The variable may still have the value that the agent has. */
export const INHERITED = Symbol('inherited');
/** Something that is not inspected, such as a sourced file, may have set the variable. */
export const LOADED = Symbol('loaded');

type Value = string | typeof INHERITED | typeof LOADED;
/** The possible values by name. The map is never changed in place. An empty value means unset. */
export type Environment = ReadonlyMap<string, readonly Value[]>;

/** Bounds the cost of branches. Each value of a target becomes an action. */
export const VALUES_MAX = 32;
/** The most values of one variable in the fact `variables`, so that others have capacity too. */
const REPORTED_VALUES_MAX = 8;
/** The variables by which a file usually selects a target. */
export const SELECTORS = ['KUBECONFIG', 'AWS_PROFILE', 'TF_WORKSPACE'];
/** Wrappers that give their command variables from elsewhere, or another user's files. */
const LOADERS = /^(?:sudo|doas|su|direnv|dotenvx?|op|doppler|infisical|chamber|mise|devbox)$/;
/** What `source` and `eval` get to select a language's tools, and no target. */
const TOOLCHAIN = /\/activate\b|nvm\.sh|\.cargo\/env|env init|shellenv|fnm env|conda|ssh-agent/;

/** The texts that a word can stand for. */
export function possibleValues({ value, computed, guesses }: Text): string[] {
  if (!computed) return [value];
  // A text with spaces, such as inline code, is no name, whatever its variables hold.
  if (guesses?.some(hasTooMany)) return /\s/.test(value) ? [UNKNOWN] : [UNKNOWN, TOO_MANY];
  return bounded((guesses ?? ['']).map((one) => (/^$|[$`*{]/.test(one) ? UNKNOWN : one)));
}

/**
 * Removes duplicates, and replaces the values beyond the limit with the unknown one. `TOO_MANY`
 * follows it, for the facts that leave out an unknown value.
 */
export function bounded<One extends Value>(values: readonly One[]): (One | string)[] {
  const distinct = [...new Set(values)];
  if (distinct.length <= VALUES_MAX) return distinct;
  return [...new Set([...distinct.slice(0, VALUES_MAX - 2), UNKNOWN, TOO_MANY])];
}

export function valuesIn(environment: Environment, name: string): readonly Value[] {
  return environment.get(name) ?? [INHERITED];
}

export function withValues(
  environment: Environment,
  name: string,
  values: readonly Value[],
): Environment {
  const all = new Map(environment).set(name, values.length === 0 ? [UNKNOWN] : bounded(values));
  requireFewVariables(all.size);
  return all;
}

/** The environment after a branch that may or may not have run. */
export function mergedEnvironments(one: Environment, other: Environment): Environment {
  if (one === other) return one;
  const names = [...new Set([...one.keys(), ...other.keys()])];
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

/** Removes the start of a guess, such as `NAME=`, unless the guess stands for too many values. */
export function withoutStart(guess: string, length: number): string {
  return hasTooMany(guess) ? TOO_MANY : guess.slice(length);
}

/** Applies the words that have the form `NAME=value`. */
export function withAssignments(environment: Environment, words: readonly Text[]): Environment {
  let all = environment;
  for (const word of words) {
    const [start, name] = /^([A-Za-z_]\w*)=/.exec(word.value) ?? [];
    if (start !== undefined && name !== undefined) {
      const guesses = word.guesses?.map((one) => withoutStart(one, start.length));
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
const cachedAssignments = new WeakMap<Environment, string[]>();
const cachedVariables = new WeakMap<Environment, string[]>();

/** Returns every `NAME=value` that the command line may have set, however many there are. */
export function assignmentsOf(environment: Environment): string[] {
  const assignments =
    cachedAssignments.get(environment) ??
    [...environment].flatMap(([name, values]) => textsIn(values).map((one) => `${name}=${one}`));
  cachedAssignments.set(environment, assignments);
  return assignments;
}

/** The fact `variables`. If there are too many, the last ones are kept. */
export function variablesOf(environment: Environment): string[] {
  const variables = cachedVariables.get(environment) ?? latestEntries(environment).reverse();
  cachedVariables.set(environment, variables);
  return variables;
}

function latestEntries(environment: Environment): string[] {
  const all = new Set<string>();
  for (const [name, values] of [...environment].reverse()) {
    const texts = textsIn(values).filter((one) => !hasTooMany(one));
    const isFew = texts.length <= REPORTED_VALUES_MAX;
    const reported = isFew ? texts : [...texts.slice(0, REPORTED_VALUES_MAX - 1), UNKNOWN];
    for (const value of reported.toReversed()) {
      const forms = [`${name}=${value}`, `${name}=${UNKNOWN}`];
      all.add(forms.find(({ length }) => length <= VARIABLE_LENGTH_MAX) ?? UNKNOWN);
      if (all.size > VARIABLES_MAX) return [...[...all].slice(0, VARIABLES_MAX - 1), UNKNOWN];
    }
  }
  return [...all];
}

function textsIn(values: readonly Value[]): string[] {
  return values.flatMap((value) => {
    if (typeof value !== 'string' || value === '') return [];
    // Several lines can be a file's content, which never leaves the device.
    return /\p{Cc}/u.test(value) ? UNKNOWN : value;
  });
}
