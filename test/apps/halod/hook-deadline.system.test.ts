/** The built `halod hook` ends before a client's timeout, whatever it is waiting for. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import t from 'tap';
import { programPath } from '../../fixtures/programs/new-setup.js';
import { enrolledAt, serve } from './fixtures/scripted-server.js';

/** In the hook's process only, a timer of nine to ten minutes fires after a second. */
const FAST_FORWARD = `const { setTimeout: real } = globalThis;
globalThis.setTimeout = (work, ms) => real(work, ms >= 540_000 && ms < 600_000 ? 1_000 : ms);`;

t.test('a hook that still waits shortly before ten minutes blocks the call', async (t) => {
  const home = t.testdir({ 'fast.cjs': FAST_FORWARD });
  enrolledAt(home, await serve(t, () => undefined));
  const args = ['--require', join(home, 'fast.cjs'), programPath('halod'), 'hook', 'copilot'];
  const child = spawn(process.execPath, args, { env: { HOME: home } });
  const event = { sessionId: 's', cwd: home, toolName: 'bash', toolArgs: { command: 'ls' } };
  child.stdin.end(JSON.stringify(event));
  const [err, [code]] = await Promise.all([text(child.stderr), once(child, 'close')]);
  t.match(err, /could not check in time/);
  t.equal(code, 2);
});
