/** Selects the HTTP front end: uWebSockets.js where it loads, the portable one elsewhere. */

import type * as uWebSockets from 'uWebSockets.js';
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import { CodedError } from '../../runtime/failure.js';
import { programFile } from '../../runtime/program-file.js';
import { raiseHeadLimit } from '../request/head-limit.js';
import type { FrontLibrary, TemplatedApp } from './front-library.js';

export const FRONT_CHOICES = ['auto', 'native', 'portable'] as const;
export type FrontChoice = (typeof FRONT_CHOICES)[number];

/** Chosen once for all threads of a process. */
export interface ChosenFront {
  readonly kind: FrontLibrary['kind'];
  /** The reason for the choice, as a phrase without a final period. */
  readonly why: string;
  /** Whether several threads can listen on one port. */
  readonly sharesPort: boolean;
}

/** From this major version on, every Node release can share a port between threads. */
const REUSE_PORT_SINCE = 24;

export function chooseFront(choice: FrontChoice): ChosenFront {
  const major = Number(process.versions.node.split('.')[0]);
  // On other systems, one of the listeners on a shared port gets all connections.
  const isLinux = process.platform === 'linux';
  const sharesPort = isLinux && major >= REUSE_PORT_SINCE;
  if (choice === 'portable') return { kind: 'portable', why: 'selected with --front', sharesPort };
  try {
    nativeLibrary();
    return { kind: 'native', why: 'supported on this system', sharesPort: isLinux };
  } catch (error) {
    const why = whyNotNative(String(error));
    if (choice === 'native')
      throw new CodedError('usage', `--front native is unavailable: ${why}.`);
    return { kind: 'portable', why, sharesPort };
  }
}

/** A readable reason to replace Node's load error, which lists only paths and symbols. */
function whyNotNative(message: string): string {
  const { platform, arch, version } = process;
  const libraryVersion = /GLIBC_([\d.]+)/.exec(message)?.[1];
  return libraryVersion === undefined
    ? `no native library exists for Node ${version} on ${platform} (${arch})`
    : `the native library for Node ${version} needs glibc ${libraryVersion} or newer`;
}

export async function openFront({ kind, sharesPort }: ChosenFront): Promise<FrontLibrary> {
  if (kind === 'native') return nativeLibrary();
  const { portableLibrary } = await import('./portable/app.js');
  return portableLibrary(sharesPort);
}

/** Loads uWebSockets.js; throws Node's own error if no binary fits this system. */
function nativeLibrary(): FrontLibrary {
  const { platform, arch, versions } = process;
  // There is one binary per platform, architecture and Node ABI version.
  const name = `uws_${platform}_${arch}_${versions.modules}.node`;
  raiseHeadLimit();
  const uWS: typeof uWebSockets = createRequire(import.meta.url)(
    fileURLToPath(programFile(`native/${name}`)),
  );
  return {
    kind: 'native',
    App: () => uWS.App() as unknown as TemplatedApp,
    portOf: (socket) => uWS.us_socket_local_port(socket as never),
    stopListening: (socket) => uWS.us_listen_socket_close(socket as never),
  };
}
