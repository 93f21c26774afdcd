/** The log format follows standard output. `script` from util-linux provides the terminal. */
import { join } from 'node:path';
import t from 'tap';
import { matches } from '../fixtures/match.js';
import { runSync, succeeds } from '../fixtures/programs/child.js';

const MODULE = new URL('../../src/runtime/log/pino-log.js', import.meta.url).href;
const PROGRAM = `
import { isMainThread, Worker } from 'node:worker_threads';
import { openLog } from ${JSON.stringify(MODULE)};
openLog(isMainThread ? 'main' : 'worker', 'info').info({ count: 1 }, 'Started.');
if (isMainThread) new Worker(new URL(import.meta.url));
`;
const hasScript = succeeds('script', ['--version']);
const options = hasScript || process.env['CI'] === 'true' ? {} : { skip: 'script is missing' };

t.test('every thread logs text to a terminal and JSON to a pipe', options, async (t) => {
  const cwd = t.testdir({ 'log.mjs': PROGRAM });
  const lines = (command: string): string[] => {
    const args = ['--quiet', '--command', command, join(cwd, 'transcript')];
    const env = { ...process.env, NODE: process.execPath, SHELL: '/bin/sh' };
    return runSync('script', args, { cwd, env }).out.trim().split(/\r?\n/);
  };
  matches(t, lines('"$NODE" log.mjs'), [
    /^[\d:.]+Z INFO {2}Started\. thread=main count=1$/,
    /^[\d:.]+Z INFO {2}Started\. thread=worker count=1$/,
  ]);
  matches(
    t,
    lines('"$NODE" log.mjs | cat').map((line) => JSON.parse(line)),
    ['main', 'worker'].map((thread) => ({ thread, level: 'info', count: 1, msg: 'Started.' })),
  );
});
