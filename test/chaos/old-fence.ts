/**
 * Writes with the fencing token of an ended term, like a leader that ignored its deadline and
 * missed its deposal: through the product's own store, bypassing every check except the store's.
 */

import type { Fence } from '#runtime/leases/lease.js';
import { silentLog } from '#runtime/log/log.js';
import { systemRandom } from '#runtime/random.js';
import { systemClock } from '#runtime/time/clock.js';
import { openStore } from '#storage/open-store.js';

/** A document that nothing else uses. */
const KEY = { kind: 'chaos-probe', id: 'deposed' };

/** Returns the error code, or undefined if the write was committed. */
export async function writeUnder(url: string, fence: Fence): Promise<string | undefined> {
  const environment = { clock: systemClock, random: systemRandom, log: silentLog };
  const source = { url, pooled: false, insecureTls: true, connectionsMax: 2 };
  const store = await openStore({ backend: 'postgres', ...source }, environment);
  try {
    const position = await store.position();
    await store.commit({ streams: [], position, documents: [KEY], fence }, () => ({
      documents: [{ op: 'put', ...KEY, body: '{}', expiresAtMs: null }],
    }));
    return undefined;
  } catch (error) {
    return (error as { code?: string }).code ?? String(error);
  } finally {
    await store.close();
  }
}
