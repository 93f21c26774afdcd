/** The entry point of `halo-server serve`. */
import { runService } from '#startup/run-service.js';
import type { ServeOptions } from './options.js';
import { Server } from './server.js';
import type { ThreadOverrides } from './threads.js';

/** Runs until a signal or a fatal fault; resolves with the process's exit code. */
export function runServe(options: ServeOptions, threads?: ThreadOverrides): Promise<number> {
  return runService(options, (log) => new Server(options, log, threads));
}
