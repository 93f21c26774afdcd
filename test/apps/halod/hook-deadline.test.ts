/** `halod hook` ends before a client's timeout, whatever it is waiting for. */
import { Readable } from 'node:stream';
import t, { type Test } from 'tap';
import { systemClock } from '#runtime/time/clock.js';
import { matches } from '../../fixtures/match.js';
import { enrolledAt, serve } from './fixtures/scripted-server.js';

const CLIENT_TIMEOUT_MS = 600_000;
const LONGEST_WAIT_MS = 480_000;

async function blocksInTime(t: Test, begunAgoMs?: number): Promise<void> {
  const late: (() => void)[] = [];
  const clock = {
    ...systemClock,
    schedule: (callback: () => void, ms: number) => {
      const atMs = ms + (begunAgoMs ?? 0);
      if (atMs > LONGEST_WAIT_MS && atMs < CLIENT_TIMEOUT_MS) late.push(callback);
      return systemClock.schedule(callback, ms);
    },
  };
  // The time passes while the server has the call.
  const url = await serve(t, (_, response) => {
    for (const callback of late.splice(0)) callback();
    response.end('{"decision":"allow"}');
  });
  const home = t.testdir();
  const event = { sessionId: 's', cwd: home, toolName: 'bash', toolArgs: { command: 'ls' } };
  const input = () => Readable.from([JSON.stringify(event)]);
  const codes: number[] = [];
  const exit = (code: number): void => void codes.push(code);
  const host = { clock, input, exit, ...(begunAgoMs && { begunAgoMs }) };
  const { out } = await enrolledAt(home, url)(['hook', 'copilot'], host);
  t.strictSame(codes, [2]);
  matches(t, out, /"permissionDecision":"deny".*took too long/);
}

t.test('a hook that still waits shortly before ten minutes blocks the call', (t) =>
  blocksInTime(t),
);

t.test('the time that a failed resident process took counts', (t) => blocksInTime(t, 300_000));
