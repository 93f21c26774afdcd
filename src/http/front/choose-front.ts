/** Selects the HTTP front end: uWebSockets.js where it loads, the portable one elsewhere. */

import { resolve } from 'node:path';
import { CodedError } from '#runtime/failure.js';
import type { Log } from '#runtime/log/log.js';
import type { CreateHttpServer } from './http-server.js';
import { ENTRY_FILES, entryFileIn, loadLibrary } from './native/library.js';

export const FRONT_CHOICES = ['auto', 'native', 'portable'] as const;
export type FrontChoice = (typeof FRONT_CHOICES)[number];
export type FrontKind = Exclude<FrontChoice, 'auto'>;

/** The front end of a process, which is chosen once for all its threads. */
export interface ChosenFront {
  readonly kind: FrontKind;
  /** The reason for the choice, as a phrase without a final period. */
  readonly why: string;
  /** Whether several threads can listen on one port. */
  readonly sharesPort: boolean;
  /** The user's copy of uWebSockets.js. With the portable front end, it failed to load. */
  readonly libraryDir?: string | undefined;
}

/**
 * Decides which front end runs. `directory` holds a copy of uWebSockets.js that replaces the
 * bundled one.
 */
export function chooseFront(choice: FrontChoice, directory?: string): ChosenFront {
  const libraryDir = directory === undefined ? undefined : resolve(directory);
  // On other systems, one of the listeners on a shared port gets all connections.
  const sharesPort = process.platform === 'linux';
  if (choice === 'portable') return { kind: 'portable', why: 'selected with --front', sharesPort };
  if (libraryDir !== undefined && entryFileIn(libraryDir) === undefined) {
    throw new CodedError(
      'usage',
      `--uwebsockets-dir must name a copy of uWebSockets.js, but ${libraryDir} has no readable ` +
        `${ENTRY_FILES.join(' or ')}.`,
    );
  }
  try {
    loadLibrary(libraryDir);
    const why = libraryDir === undefined ? 'supported on this system' : `loaded from ${libraryDir}`;
    return { kind: 'native', why, sharesPort, libraryDir };
  } catch (error) {
    const why = whyNotNative(error, libraryDir);
    if (choice === 'native')
      throw new CodedError('usage', `--front native is unavailable: ${why}.`);
    return { kind: 'portable', why, sharesPort, libraryDir };
  }
}

/** A readable reason to replace Node's load error, which lists only paths and symbols. */
function whyNotNative(error: unknown, libraryDir: string | undefined): string {
  const { platform, arch, version } = process;
  const message = error instanceof Error ? error.message : String(error);
  const library = libraryDir === undefined ? 'the native library' : `the library in ${libraryDir}`;
  const libcVersion = /GLIBC_([\d.]+)/.exec(message)?.[1];
  if (libcVersion !== undefined) {
    return `${library} for Node ${version} needs glibc ${libcVersion} or newer`;
  }
  const system = `Node ${version} on ${platform} (${arch})`;
  if (libraryDir === undefined) return `no native library exists for ${system}`;
  const cause = (message.split('\n')[0] ?? '').replace(/\.$/, '');
  return `${library} does not load with ${system}: ${cause}`;
}

/** Logs the choice, as a warning if the user's own library is not what runs. */
export function logFront(log: Log, { kind, why, libraryDir }: ChosenFront, threads: number): void {
  const level = kind === 'portable' && libraryDir !== undefined ? 'warn' : 'info';
  log[level]({ front: kind, threads, why }, 'HTTP front end selected.');
}

export async function openFront(front: ChosenFront): Promise<CreateHttpServer> {
  if (front.kind === 'portable') {
    const { PortableServer } = await import('./portable/server.js');
    return (host) => new PortableServer(host, front.sharesPort);
  }
  const { NativeServer } = await import('./native/server.js');
  const library = loadLibrary(front.libraryDir);
  return (host) => new NativeServer(library, host);
}
