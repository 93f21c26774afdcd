/** Loads assets that a replica may lack during a rolling upgrade. */
import { sleep } from './clock.js';

/** Each attempt may reach another replica. */
const ATTEMPTS = 5;
const RETRY_MS = 400;

/** Browsers cache a failed module load, so each retry has its own URL. */
export async function withRetries<T>(url: string, load: (url: string) => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await load(attempt === 1 ? url : `${url}?attempt=${attempt}`);
    } catch (error) {
      if (attempt === ATTEMPTS) throw error;
      await sleep(RETRY_MS);
    }
  }
}

/** Imports a bundle by the hashed URL in the page's `data-` attributes. */
export function importBundle<Module>(name: 'app' | 'chart'): Promise<Module> {
  return withRetries(document.documentElement.dataset[name] ?? '', (url) => import(url));
}
