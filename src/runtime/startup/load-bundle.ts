/**
 * Runs the chunks of one entry point (see `scripts/bundle.mjs`) from cached compiled code. This
 * file is built into the chunks' folder.
 */
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import { systemClock } from '../time/clock.js';
import { CodeCache } from './code-cache.js';

type Import = (name: string) => Promise<unknown>;
type Chunk = (require: NodeJS.Require, load: Import, url: string) => Promise<unknown>;

/** What precedes the function in a chunk's file. */
const EXPORT = 'export default ';
/** Long enough for a server to start. */
const STARTED_AFTER_MS = 3_000;

const require = createRequire(import.meta.url);

/** Resolves with the entry point's exports. */
export function loadBundle(entry: string): Promise<unknown> {
  const folder = fileURLToPath(new URL('../../code-cache', import.meta.url));
  // Node applies source maps only to files that it loads itself.
  const cache = process.sourceMapsEnabled ? undefined : CodeCache.open(folder);
  const chunks = new Map<string, Promise<unknown>>();

  const run = async (name: string): Promise<unknown> => {
    const url = new URL(name, import.meta.url);
    const chunk: Chunk =
      cache === undefined
        ? (await import(url.href)).default
        : cache.compile(entry, url, EXPORT.length).runInThisContext();
    if (cache !== undefined) systemClock.afterTurn(() => cache.save('loaded'));
    return chunk(require, load, url.href);
  };
  const load: Import = (name) => {
    if (!name.startsWith('./')) return import(name);
    const loading = chunks.get(name) ?? run(name);
    chunks.set(name, loading);
    return loading;
  };

  if (cache !== undefined) {
    systemClock.schedule(() => cache.save('started'), STARTED_AFTER_MS);
    process.once('exit', () => cache.save('started'));
  }
  return load(`./${entry}.js`);
}
