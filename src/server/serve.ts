import { runService } from '../service/run-service.js';
import type { ServeOptions } from './options.js';
import { Server } from './server.js';

/** Runs until a signal or a fatal fault; resolves with the process's exit code. */
export function runServe(options: ServeOptions): Promise<number> {
  return runService(options, (log) => new Server(options, log));
}
