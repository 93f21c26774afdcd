/**
 * Declarative options: one table per command defines its help, its accepted flags and the
 * equivalent environment variables.
 */
import { type Command, Option } from 'commander';
import { UsageError } from '../program/exit-codes.js';

/** One option of a command. Without `value` it is a switch. */
export interface OptionSpec<Name extends string> {
  /** As on the command line, without the dashes. */
  readonly name: Name;
  readonly letter?: string;
  /** The value's placeholder in the help, such as `HOST:PORT`. */
  readonly value?: string;
  readonly help: string;
  /** May be repeated. The values are joined with newlines. */
  readonly repeats?: boolean;
  readonly group?: string;
}

/** Option values from the command line, falling back to the environment. */
export interface GivenOptions<Name extends string> {
  text(name: Name): string | undefined;
  /** Whether a switch is on. */
  on(name: Name): boolean;
  /** How the user named it, for messages: `--listen` or `HALO_LISTEN`. */
  origin(name: Name): string;
}

export function environmentName(name: string): string {
  return `HALO_${name.replaceAll('-', '_').toUpperCase()}`;
}

export function declareOptions<Name extends string>(
  command: Command,
  specs: ReadonlyArray<OptionSpec<Name>>,
): void {
  for (const spec of specs) {
    const option = new Option(flagsOf(spec), spec.help);
    if (spec.repeats === true) option.argParser(joined);
    command.addOption(spec.group === undefined ? option : option.helpGroup(spec.group));
  }
}

/**
 * Reads a parsed command's options, and falls back to their `HALO_…` variables. An empty variable
 * counts as unset. Throws `UsageError` if a switch's variable is neither true nor false.
 */
export function gatherOptions<Name extends string>(
  command: Command,
  specs: ReadonlyArray<OptionSpec<Name>>,
  environment: Readonly<Record<string, string | undefined>>,
): GivenOptions<Name> {
  const values = new Map<Name, { value: string | boolean; origin: string }>();
  for (const spec of specs) {
    const parsed: unknown = command.getOptionValue(new Option(flagsOf(spec)).attributeName());
    const variable = environmentName(spec.name);
    const fallback = environment[variable];
    if (typeof parsed === 'string' || typeof parsed === 'boolean') {
      values.set(spec.name, { value: parsed, origin: `--${spec.name}` });
    } else if (fallback !== undefined && fallback !== '') {
      const value = spec.value === undefined ? parseSwitch(variable, fallback) : fallback;
      values.set(spec.name, { value, origin: variable });
    }
  }
  return {
    text: (name) => {
      const given = values.get(name)?.value;
      return typeof given === 'string' ? given : undefined;
    },
    on: (name) => values.get(name)?.value === true,
    origin: (name) => values.get(name)?.origin ?? `--${name}`,
  };
}

function joined(value: string, before: string | undefined): string {
  return before === undefined ? value : `${before}\n${value}`;
}

function flagsOf(spec: OptionSpec<string>): string {
  const letter = spec.letter === undefined ? '' : `-${spec.letter}, `;
  const value = spec.value === undefined ? '' : ` <${spec.value}>`;
  return `${letter}--${spec.name}${value}`;
}

function parseSwitch(variable: string, text: string): boolean {
  if (text === 'true' || text === '1') return true;
  if (text === 'false' || text === '0') return false;
  throw new UsageError(`${variable} must be true or false`);
}
