/** The declarative definition of a `halo` command. */

import type { Api } from './api.js';
import type { Console } from './console.js';
import type { GivenOptions, OptionSpec } from './option-table.js';

/** What a command found: the value for `--json`, and the text for people. */
export interface CommandOutput {
  readonly value: unknown;
  readonly text: string;
  /** It was asked, and the answer is not what was hoped for: the command ends with 1. */
  readonly hasFailed?: boolean;
}

/** One use of a command, with its words and its own options. */
export interface Call {
  readonly words: readonly string[];
  readonly given: GivenOptions<string>;
}

/** Thrown where a command writes on and on, and nobody reads any more: it ends, and is done. */
export class OutputClosed extends Error {}

/** Where a command writes that tells more than one thing. */
export interface Output {
  readonly isJson: boolean;
  err(text: string): void;
  /** Writes a result as it is; resolves when more may be written. Rejects with `OutputClosed`. */
  write(text: string): Promise<void>;
  /** Asks a person; absent where nobody can answer. */
  readonly confirm?: Console['confirm'];
  /** Whether progress may be shown. */
  readonly isTerminal: boolean;
}

/** A command: what to write, what it says of itself, and what it does. */
export interface CommandSpec {
  readonly usage: string;
  readonly description: string;
  readonly options?: ReadonlyArray<OptionSpec<string>>;
  readonly isDefault?: boolean;
  /** What --token-file is, where it is no admin token. */
  readonly tokenHelp?: string;
  /** Checks the words and options first; what it returns is then done. */
  readonly prepare: (call: Call) => ServerCommand | Offline;
}

/** What a command asks a server. */
export type ServerCommand = (api: Api, output: Output) => Promise<CommandOutput | undefined>;

/** A command that needs no token file. It may call public routes at `serverUrl()`. */
export class Offline {
  constructor(
    readonly run: (output: Output, serverUrl: () => string) => Promise<CommandOutput | undefined>,
  ) {}
}
