/**
 * The interface through which one coding agent, such as Claude Code, describes its profile
 * settings.
 *
 * A profile is a set of agent settings that administrators write in `profiles.yaml`, and that
 * `halod` adds to the agent's own settings on each device. A part is what one agent implements for
 * one feature of Halos. The server loads this part to validate profiles, so it does no I/O.
 */
import type { KeyRules } from '../profiles/key-rule.js';

type Values = Readonly<Record<string, unknown>>;

export interface ProfilePart {
  /** The keys that a profile may set, each with its rule. */
  readonly keys: KeyRules;
  /** Warnings about valid values that are probably mistakes, by top-level key. */
  warningsOf?(settings: Values): { readonly key: string; readonly message: string }[];
  /**
   * Returns further settings without which the profile's restrictions would not hold. For example,
   * Claude Code applies `availableModels` to its default model only with `enforceAvailableModels`.
   *
   * `profileValue` looks up a dotted key in the profile. `existing` are the settings that the
   * profile is added to.
   */
  impliedBy?(profileValue: (key: string) => unknown, existing: Values): Values;
}
