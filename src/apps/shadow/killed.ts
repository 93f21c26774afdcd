/**
 * Tells `halo-shadow` which candidate models are killed, by following a Halos server's kill list.
 */
import { followKillList } from '#client/gateway.js';
import { FaultSeries } from '#runtime/log/fault-series.js';
import type { Log } from '#runtime/log/log.js';
import type { Clock } from '#runtime/time/clock.js';
import type { Candidate } from './config.js';

/** Checked before each candidate call. */
export interface Killed {
  has(candidate: Pick<Candidate, 'name' | 'model'>): boolean;
  /** False until the first kill list arrives. No candidate is called before that. */
  readonly isKnown: boolean;
  onChange(changed: () => void): void;
  close(): void;
}

/** Used when no Halos server is configured. */
export const NOTHING_KILLED: Killed = {
  has: () => false,
  isKnown: true,
  onChange: () => undefined,
  close: () => undefined,
};

/** Follows the list as a gateway; `token` is read before each connection. */
export function followKilled(
  url: string,
  token: () => Promise<string>,
  { clock, log }: { readonly clock: Clock; readonly log: Log },
): Killed {
  const listeners: (() => void)[] = [];
  const faults = new FaultSeries(log, clock, { url });
  const list = followKillList({
    url,
    token,
    onEvent: (event) => {
      if (event.type === 'connected') faults.succeeded();
      if (event.type === 'list' || event.type === 'change')
        for (const listener of listeners) listener();
      if (event.type === 'refused') faults.failed({}, 'The gateway token was rejected.');
      if (event.type === 'disconnected') {
        const { reason } = event;
        const meanwhile =
          list.version >= 0
            ? 'the last list stays active'
            : 'no candidate is called until it is loaded';
        faults.failed({ reason }, `The kill list is unreachable: ${meanwhile}.`);
      }
    },
  });
  return {
    has: ({ name, model }) =>
      list.find('candidate', name) !== undefined || list.find('model', model) !== undefined,
    get isKnown() {
      return list.version >= 0;
    },
    onChange: (changed) => void listeners.push(changed),
    close: () => list.close(),
  };
}
