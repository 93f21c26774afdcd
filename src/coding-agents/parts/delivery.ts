/**
 * What `halod` must know about a coding agent to apply a profile to it on a device. A profile is
 * the agent settings that a company distributes to its users.
 */
import type { Entry, Settings } from '../profiles/entries.js';
import type { Environment, Machine } from './files.js';

export interface OtherSettings {
  /** The user's own, without the profile. */
  readonly own: Settings;
  readonly machine: Settings;
}

export interface SeparateFiles {
  /** Files that only `halod` writes. One without a text must not exist. */
  readonly files: readonly { readonly path: string; readonly text: string | undefined }[];
  /** The entries for the main file. */
  readonly remaining: readonly Entry[];
}

export interface DeliveryPart {
  /** The machine-wide settings, which a profile must not loosen. Empty if they are unreadable. */
  machineSettings(machine: Machine): Promise<Settings>;
  /** Why the agent would ignore this dotted key in the user's file. Undefined if it applies. */
  whyIgnored(key: string, others: OtherSettings): string | undefined;
  /** For an agent that reads some entries from other files than its main `file`. */
  separateFiles?(file: string, entries: readonly Entry[]): SeparateFiles;
  /**
   * The machine-wide settings, if the agent gets its profile from `halod policy-helper` instead of
   * the user's file. Throws if the helper is installed but cannot work. `unchecked` are the keys
   * that the machine's administrator vouches for.
   */
  delegatedSettings?(machine: Machine, unchecked: readonly unknown[]): Settings | undefined;
  /** Returns the agent's version, if the agent has started this process and reveals that. */
  runningVersion?(environment: Environment): string | undefined;
}
