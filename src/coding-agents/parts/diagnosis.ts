/** What `halod status` must know about a coding agent to find out why it bypasses Halos. */
import type { Clock } from '#runtime/time/clock.js';
import type { Finding } from '../finding.js';
import type { Setting, Table } from '../settings/table.js';
import type { Environment, Machine } from './files.js';

export interface Installed {
  /** The settings file that connects the agent to Halos. */
  readonly file: string;
  /** Undefined if the client's model calls do not go to a gateway. */
  readonly gatewayUrl: string | undefined;
  readonly hasHook: boolean;
}

export interface KeyCommand {
  /** A string is a shell command. */
  readonly command: string | readonly string[];
  /** The base URL of its model calls, if the table sets one. */
  readonly baseUrl: unknown;
}

export interface DiagnosisPart {
  /** Environment variables that take precedence over the settings. */
  readonly overridingVariables: readonly string[];
  /** Matches the variables whose proxy it uses for an `http://` URL, even on loopback. */
  readonly proxyVariables: RegExp;
  /** The variables that give it a CA file, the recommended one first. */
  readonly caVariables: readonly string[];
  /** Keys that setup writes and the user may change, because they affect only optional features. */
  readonly optionalKeys: readonly string[];

  /** The command that prints its API key, even if `halod setup` did not configure it. */
  keyCommandIn(table: Table): KeyCommand;
  /** The gateway that this setting of a setup selects, if it selects one. */
  gatewayIn(setting: Setting): string | undefined;
  /** The settings in its other files that defeat a setup. `directory` is the current project. */
  overridesOf(installed: Installed, machine: Machine, directory: () => string): Promise<Finding[]>;
  /** Why it would skip the hook in `file`. `fix` is the advice to repeat the setup. */
  hookFindings?(
    file: string,
    environment: Environment,
    clock: Clock,
    fix: string,
  ): Promise<Finding[]>;
  /** The existing sessions that would bypass the gateway. */
  sessionFindings?(file: string): Promise<Finding[]>;
}
