#!/usr/bin/env node
/**
 * The `halod` program, which starts the bundle of `apps/halod/main.ts`. A coding agent waits for
 * `halod hook` before every tool call, and most of that time would be spent compiling. So a hook
 * first offers its call to a resident process, which has the code loaded. Without one, Node's
 * modules load on first use, and the hook keeps its compiled code in the state directory.
 *
 * The build compiles this file for Node 12. The bundle is only a string here, which an old Node
 * never parses.
 */
import { attempt } from '#apps/halod/attempt.js';
import { PROGRAM_COPY, PROGRAM_LINK } from '#apps/halod/file-names.js';
import type * as Main from '#apps/halod/main.js';
import type { Start } from '#apps/halod/node/finder.js';
import { RERUN_VARIABLE, runOnOldNode } from '#apps/halod/node/old-node.js';
import { oldNodeMessage } from '#runtime/node-version.js';

/** Set by the bundler: the source of a function that returns `Main`, and its digest. */
declare const HALOD_SOURCE: string;
declare const HALOD_DIGEST: string;

/** Avoids `require` and static imports, so that this file is both CommonJS and an ES module. */
const load = <Module>(name: string): Module => process.getBuiltinModule(name) as Module;

async function run(start: Start): Promise<void> {
  delete process.env[RERUN_VARIABLE];
  const args = process.argv.slice(2);
  const { statePath, isLaunched } = start;
  const isHook = statePath !== undefined && args[0] === 'hook' && !args.includes('--help');
  // A job's hook neither uses nor starts a resident process, which would outlive the job.
  const handed =
    isHook && isLaunched && !args.includes('--workload')
      ? await (await import('#apps/halod/resident/hand-over.js')).handOver(statePath, HALOD_DIGEST)
      : undefined;
  if (handed !== undefined && 'exitCode' in handed) {
    process.exitCode = handed.exitCode;
    // An immediate exit is quicker, but could cut output off.
    if (!handed.hasPrinted) process.exit();
    process.stdin.destroy();
    return;
  }
  const fs = load<typeof import('node:fs')>('node:fs');
  const cacheFile = isHook ? `${statePath}/hook-code` : undefined;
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
  if (args[0] === 'hook-resident' && statePath) return main.runResident(statePath, HALOD_DIGEST);
  process.exitCode = await main.run(args, start, handed);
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

/**
 * Whether this program was started from the state directory, and so may trust a resident process: a
 * process that can listen in that directory can also replace the program. Any other program, such
 * as root's on a managed machine, trusts no process of the user's.
 */
function isLaunchedFrom(statePath: string): boolean {
  return [PROGRAM_LINK, PROGRAM_COPY].some(
    (name) => process.argv[1] === `${statePath}/bin/${name}`,
  );
}

function statePathOf(args: readonly string[]): string | undefined {
  const { HALO_STATE_DIR, HOME } = process.env;
  const words = args.flatMap((word) => word.split(/(?<=^--state-dir)=/));
  const at = words.indexOf('--state-dir');
  const directory = at < 0 ? HALO_STATE_DIR || (HOME && `${HOME}/.halod`) : words[at + 1];
  return directory || undefined;
}

function startOf(statePath: string | undefined): Start {
  const { execPath: node, argv, platform, env: environment } = process;
  const isLaunched = statePath !== undefined && isLaunchedFrom(statePath);
  return { node, program: argv[1] ?? '', statePath, isLaunched, platform, environment };
}

const started = startOf(statePathOf(process.argv.slice(2)));
const oldNode = oldNodeMessage(process.versions.node);
if (oldNode === undefined) void run(started);
else void runOnOldNode(started, oldNode);
