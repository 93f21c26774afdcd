/** What a profile can set for a coding agent. The server loads this part, so it does no I/O. */
import type { KeyRules } from '../profiles/key-rule.js';

type Values = Readonly<Record<string, unknown>>;

export interface ProfilePart {
  readonly keys: KeyRules;
  /** Warnings about valid values that are probably mistakes, by top-level key. */
  warningsOf?(settings: Values): { readonly key: string; readonly message: string }[];
  /**
   * The settings without which the profile's restrictions would not hold. `given` returns the
   * profile's value for a dotted key, and `own` are the settings that it is added to.
   */
  impliedBy?(given: (key: string) => unknown, own: Values): Values;
}
