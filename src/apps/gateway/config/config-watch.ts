/** Reloads the configuration and price files when they change. */
import { readText } from '#command-line/files/private-file.js';
import type { Log } from '#runtime/log/log.js';
import { type Clock, repeat, type Timer } from '#runtime/time/clock.js';
import { type GatewayConfig, readGatewayConfig } from './config.js';

const POLL_MS = 500;

export interface ConfigUser {
  readonly config: GatewayConfig;
  /** Why the changed files are ignored; undefined while the active configuration is current. */
  problem: string | undefined;
  reload(config: GatewayConfig): void;
}

/**
 * Polls the files, and passes each new version to `user`. A version applies once two polls in a row
 * have read it, because a partly written file can be valid and lack a restriction. An invalid one
 * is retried, because a key file may appear later.
 */
export function watchConfig(path: string, user: ConfigUser, clock: Clock, log: Log): Timer {
  let candidate: string | undefined;
  const poll = async (): Promise<void> => {
    const previous = candidate;
    candidate = undefined;
    if (!(await hasChanged(user.config))) {
      user.problem = undefined;
      return;
    }
    const config = await readGatewayConfig(path);
    candidate = JSON.stringify([...config.sources]);
    if (candidate !== previous) return;
    user.reload(config);
    user.problem = undefined;
    log.info({ path }, 'Loaded a new configuration.');
    for (const warning of config.warnings) log.warn({ warning }, 'Check the configuration.');
  };
  return repeat(clock, POLL_MS, () =>
    poll().catch(({ message: reason }: Error) => {
      if (reason !== user.problem) log.error({ reason }, 'Ignoring an invalid configuration.');
      user.problem = reason;
    }),
  );
}

async function hasChanged({ sources }: GatewayConfig): Promise<boolean> {
  for (const [path, text] of sources) {
    if ((await readText(path).catch(() => undefined)) !== text) return true;
  }
  return false;
}
