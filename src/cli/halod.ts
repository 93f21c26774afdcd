#!/usr/bin/env node
/**
 * The `halod` program, which starts the bundle of `halod/main.ts`. A coding agent waits for
 * `halod hook` before every tool call, and most of that time would be spent compiling. So Node's
 * modules load on first use, and a hook keeps its compiled code in the state directory.
 */
import type * as Main from '#apps/halod/main.js';

/** Set by the bundler: the source of a function that returns `Main`, and its digest. */
declare const HALOD_SOURCE: string;
declare const HALOD_DIGEST: string;

type Load = <Module>(name: string) => Module;

/**
 * Avoids `require` and static imports, so that this file is valid both as CommonJS and as an ES
 * module. `getBuiltinModule` needs Node 20.16.
 */
async function builtIns(): Promise<Load> {
  if (typeof process.getBuiltinModule === 'function') return process.getBuiltinModule as Load;
  return (await import('node:module')).createRequire(process.execPath) as Load;
}

async function start(load: Load): Promise<void> {
  const args = process.argv.slice(2);
  const fs = load<typeof import('node:fs')>('node:fs');
  const cacheFile = args[0] === 'hook' && !args.includes('--help') ? cacheFileOf(args) : undefined;
  // V8 validates cached code only against its own version and the source's length, so the cache
  // file starts with the source's digest.
  const header = Buffer.from(HALOD_DIGEST);
  const cached = cacheFile === undefined ? undefined : attempt(() => fs.readFileSync(cacheFile));
  const isOwn = cached?.subarray(0, header.length).equals(header);
  const cachedData = isOwn ? cached?.subarray(header.length) : undefined;
  const { Script } = load<typeof import('node:vm')>('node:vm');
  const script = new Script(HALOD_SOURCE, { filename: 'halod', cachedData });
  const lazily = (name: string): object =>
    new Proxy({}, { get: (_, key) => load<Record<PropertyKey, unknown>>(name)[key] });
  const main: typeof Main = script.runInThisContext()(lazily);
  process.exitCode = await main.run(args);
  if (cacheFile === undefined || process.exitCode !== 0) return;
  if (cachedData !== undefined && !script.cachedDataRejected) {
    main.exitIfSilent();
    return;
  }
  await main.compileHook();
  const draft = `${cacheFile}.${process.pid}`;
  attempt(() => {
    const bytes = Buffer.concat([header, script.createCachedData()]);
    // V8 does not detect a corrupt cache, so the file is replaced atomically.
    fs.writeFileSync(draft, bytes, { mode: 0o600, flush: true });
    fs.renameSync(draft, cacheFile);
  });
  attempt(() => fs.rmSync(draft, { force: true }));
}

function cacheFileOf(args: readonly string[]): string | undefined {
  const { HALO_STATE_DIR, HOME } = process.env;
  const words = args.flatMap((word) => word.split(/(?<=^--state-dir)=/));
  const at = words.indexOf('--state-dir');
  const directory = at < 0 ? HALO_STATE_DIR || (HOME && `${HOME}/.halod`) : words[at + 1];
  return directory ? `${directory}/hook-code` : undefined;
}

/** Ignores errors, because the cache is optional. */
function attempt<Result>(work: () => Result): Result | undefined {
  try {
    return work();
  } catch {
    return undefined;
  }
}

void builtIns().then(start);
