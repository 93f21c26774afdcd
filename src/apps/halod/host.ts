/**
 * The system dependencies of `halod`. Tests replace some of them to inject faults. So does a
 * resident process, the background `halod` that decides tool calls on behalf of short-lived hooks.
 */

import { realpathSync } from 'node:fs';
import { type FileSystem, systemFileSystem } from '#runtime/files/file-system.js';
import { type Random, systemRandom } from '#runtime/random.js';
import { type Clock, systemClock } from '#runtime/time/clock.js';
import { isCallerGone } from './caller.js';
import { callerWords } from './coverage/command-line.js';
import { STOP_SIGNALS } from './stop-signals.js';

export interface Host {
  readonly version: string;
  /** The command and arguments that run this program without relying on `PATH`. */
  readonly program: () => readonly string[];
  /** The arguments of this process. */
  readonly args: readonly string[];
  /** Starts this program in the background. Only the bundle can, so it does nothing elsewhere. */
  readonly startDetached: (args: readonly string[]) => void;
  /** The working directory. */
  readonly directory: () => string;
  readonly platform: NodeJS.Platform;
  /** Precedes the paths of machine-wide files, such as a client's managed settings. */
  readonly systemRoot: string;
  /** The user who must own the machine-wide files that permit something. */
  readonly rootId: number;
  readonly clock: Clock;
  readonly random: Random;
  readonly fileSystem: FileSystem;
  readonly input: () => NodeJS.ReadableStream & { readonly isTTY?: boolean };
  readonly stopSignal: () => AbortSignal;
  /** Whether the process that started this one has exited or closed its output. */
  readonly isCallerGone: () => boolean;
  /** The command line of the program that has started this process, if the system shows it. */
  readonly callerWords: () => readonly string[];
  /** Ends this process immediately, whatever it is waiting for. */
  readonly exit: (code: number) => void;
  /** Called for each request of which no attempt gets a response. */
  readonly onUnreachable?: () => void;
  /**
   * Ends a resident process, and lets the hook decide the unsent call. Only such a process has it.
   */
  readonly handBack?: () => void;
  /** How long ago a resident process began this hook's call, if one did and then failed. */
  readonly begunAgoMs?: number;
}

export const systemHost: Host = {
  version: '0.0.0',
  // Resolves the link in a package's .bin folder, which can be temporary, as with npx.
  program: () => [process.execPath, realpathSync(process.argv[1] ?? '')],
  args: process.argv.slice(1),
  startDetached: () => undefined,
  directory: () => process.cwd(),
  platform: process.platform,
  systemRoot: '',
  rootId: 0,
  clock: systemClock,
  random: systemRandom,
  fileSystem: systemFileSystem,
  input: () => process.stdin,
  isCallerGone,
  callerWords,
  exit: (code) => process.exit(code),
  stopSignal: () => {
    const stop = new AbortController();
    for (const name of STOP_SIGNALS) process.once(name, () => stop.abort());
    return stop.signal;
  },
};
