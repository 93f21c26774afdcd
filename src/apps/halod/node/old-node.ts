/**
 * What `halod` does on a Node that is too old for its bundle: it runs again on a supported Node, or
 * else reports the problem. This file must run on Node 12.
 */

import { SUPPORTED_NODE } from '#runtime/node-version.js';
import { CALLER_VARIABLE } from '../caller-process.js';
import type { PreparedBlocks } from '../hook/prepared-blocks.js';
import { STOP_SIGNALS } from '../stop-signals.js';
import { findNode, isManaged, type Start } from './finder.js';
import { ownNodeOptions } from './node-options.js';

/** Set by the bundler. */
declare const HALOD_BLOCKS: PreparedBlocks;

/** Set for the second run, so that a Node that misstates its version causes no third. */
export const RERUN_VARIABLE = 'HALOD_IS_RERUN';

/** A client runs the tool after any other exit code of its hook. */
const HOOK_EXIT_CODES = [0, 2];

/** `message` names the version that is needed. Never rejects. */
export async function runOnOldNode(start: Start, message: string): Promise<void> {
  try {
    const load = (await import('node:module')).createRequire(process.execPath);
    // Node 12 cannot require a name that starts with `node:`.
    const { spawn, spawnSync }: typeof import('node:child_process') = load('child_process');
    const modules = { fs: load('fs'), spawnSync };
    const args = process.argv.slice(2);
    // `halod update` tries a download with `--version`, and then keeps using the same Node.
    if (args[0] === '--version') return fail(`${message} It must be the first node on the PATH.`);
    const node = process.env[RERUN_VARIABLE] ? undefined : findNode(start, modules);
    if (node === undefined) {
      const advice = isManaged(start, modules)
        ? 'Only root must be able to change that Node.js, so ask your administrator.'
        : 'If it is installed, put it first on the PATH, and run halod setup for your agent.';
      return fail(`${message} ${advice}`);
    }
    const env = {
      ...process.env,
      NODE_OPTIONS: ownNodeOptions(process.env['NODE_OPTIONS']),
      [RERUN_VARIABLE]: '1',
      [CALLER_VARIABLE]: `${process.pid} ${process.ppid}`,
    };
    const words = [...process.execArgv, start.program, ...args];
    const child = spawn(node, words, { env, stdio: 'inherit' });
    for (const name of STOP_SIGNALS) process.on(name, () => child.kill(name));
    const code = await new Promise<number | null>((resolve) => {
      child.on('error', () => resolve(null)).on('exit', resolve);
    });
    if (code === null || (args[0] === 'hook' && !HOOK_EXIT_CODES.includes(code))) {
      return fail(`Halos found ${SUPPORTED_NODE}, but halod failed on it. Run: halod status`);
    }
    process.exitCode = code;
  } catch {
    fail(message);
  }
}

/** Reports a failure. A hook must block its call, since a client runs one whose hook crashed. */
function fail(message: string): void {
  const [command, ...words] = process.argv.slice(2);
  const { placeholder, onWindows, elsewhere } = HALOD_BLOCKS;
  const blocks = Object.entries(process.platform === 'win32' ? onWindows : elsewhere);
  const isHook = command === 'hook';
  const blocked = blocks.find(([client]) => isHook && words.includes(client))?.[1];
  // Exit code 2 also blocks the call of a client whose name is misspelled.
  const failed = { stdout: '', stderr: `${placeholder}\n`, exitCode: isHook ? 2 : 1 };
  const { stdout, stderr, exitCode } = blocked ?? failed;
  // Node 12 has no `replaceAll`.
  const filled = (text: string): string => text.split(placeholder).join(`halod: ${message}`);
  process.stdout.write(filled(stdout));
  process.stderr.write(filled(stderr));
  process.exitCode = exitCode;
}
