/** Finds and reads `halos.json`, in which `halod setup` lists the commands that the plugin runs. */
import { lstatSync, readFileSync, realpathSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { managedDirectory } from '../files.js';
import { attempt, parseOrEmpty } from './attempt.js';

export interface Hook {
  readonly exec: string;
  readonly args: readonly string[];
  readonly timeoutSec: number;
}

export interface Gateway {
  readonly url: string;
  /** The model APIs that the gateway serves. They are also the IDs of OpenCode's providers. */
  readonly dialects: readonly string[];
  /** With `args`, the command that prints a token. */
  readonly command: string;
  readonly args: readonly string[];
}

export interface Settings {
  readonly hooks?: {
    readonly preToolUse?: readonly Hook[];
    readonly UserPromptSubmit?: readonly Hook[];
  };
  /** Absent if model calls do not go through Halos. */
  readonly gateway?: Gateway;
}

const MANAGED_DIRECTORY = managedDirectory(process.platform);
const USER_DIRECTORY = join(process.env.XDG_CONFIG_HOME || join(homedir(), '.config'), 'opencode');
const OWN_PATH = fileURLToPath(import.meta.url);
/**
 * The path at which the plugin is installed. If that is a symbolic link, OpenCode imports the
 * link's target, but the settings are next to the link.
 */
const INSTALLED_PATH =
  [USER_DIRECTORY, MANAGED_DIRECTORY]
    .map((directory) => join(directory, 'plugins', 'halos.js'))
    .find((path) => attempt(() => realpathSync(path) === realpathSync(OWN_PATH))) ?? OWN_PATH;
const DIRECTORY = dirname(dirname(INSTALLED_PATH));

/** Whether this is the administrator's machine-wide copy of the plugin. */
export const IS_MANAGED = DIRECTORY === MANAGED_DIRECTORY;

/**
 * Reads the settings. It runs for every call, so that a running OpenCode follows a new setup or its
 * removal. Throws if the plugin is installed without usable settings, which blocks the call.
 */
export function readSettings(): Settings {
  const text = attempt(() => readFileSync(join(DIRECTORY, 'halos.json'), 'utf8'));
  const settings = parseOrEmpty<Settings>(text?.trim());
  if (settings.hooks || settings.gateway) return settings;
  // Only `halod setup --undo` removes the plugin together with its settings.
  if (!attempt(() => lstatSync(INSTALLED_PATH))) return {};
  throw new Error(
    `Halos cannot read halos.json in ${DIRECTORY}, so it blocks this call. ` +
      'Tell the user to run: halod setup opencode',
  );
}
