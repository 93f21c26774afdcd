/** What `halod` advises if it is not on the `PATH`, or if its server on this machine is stopped. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import t from 'tap';
import { systemHost } from '#apps/halod/host.js';
import { runHalod } from '#apps/halod/program.js';
import { StateDirectory } from '#apps/halod/state.js';
import { shellWord } from '#command-line/program/shell-word.js';
import { systemClock } from '#runtime/time/clock.js';
import { containing, matches } from '../../fixtures/match.js';
import { freePort } from '../../fixtures/postgres/server.js';
import { runInProcess } from '../../fixtures/programs/run-in-process.js';
import { acceptingServer, ENROLLMENT_TOKEN } from './fixtures/accepting-server.js';
import { DEVICE_ID, enrolledAt } from './fixtures/scripted-server.js';
import { simulatedLaptop } from './fixtures/simulated-laptop.js';

/** Shortens the waits between retries. */
const clock = {
  ...systemClock,
  schedule: (run: () => void, ms: number) => systemClock.schedule(run, ms <= 2_000 ? ms / 20 : ms),
};

t.test('enrollment explains how to put a downloaded halod on the PATH', async (t) => {
  const home = t.testdir({ bin: { halod: '' } });
  const bin = join(home, 'bin');
  const url = await acceptingServer(t);
  const host = {
    program: () => [process.execPath, join(bin, 'halod')],
    systemRoot: home,
    input: () => Readable.from([ENROLLMENT_TOKEN]),
  };
  const enroll = (PATH: string) =>
    runInProcess(
      (args, console) => runHalod(args, { ...console, environment: { HOME: home, PATH } }, host),
      ['enroll', '--url', url, '--state-dir', join(home, '.halod')],
    );
  const { exitCode, err } = await enroll(home);
  matches(
    t,
    [exitCode, err],
    [0, /bin is not on your PATH.*\n {2}export PATH=(\S+bin|'.+bin'):"\$PATH"\n/],
  );
  t.notMatch((await enroll(bin)).err, /PATH/);
});

t.test('setup names an undo command that the shell finds', async (t) => {
  const { program, halod, install } = await simulatedLaptop(t, 'ann', 'linux');
  const { out } = await halod('setup claude-code --hooks-only');
  matches(t, out, containing(`${shellWord(program)} setup claude-code --undo`));
  t.notMatch(out, /subscription/, 'with hooks only, the client keeps its login');
  install('bin/halod', '');
  matches(t, await halod('setup claude-code --hooks-only'), { out: /`halod setup \S+ --undo`/ });
});

t.test('a hook that is blocked by a stopped server names `halo up`', async (t) => {
  const home = t.testdir();
  const halod = enrolledAt(home, `http://127.0.0.1:${await freePort()}`);
  const event = { session_id: 's', tool_name: 'Bash', tool_input: { command: 'ls' }, cwd: home };
  const input = () => Readable.from([JSON.stringify({ hook_event_name: 'PreToolUse', ...event })]);
  const stopSignal = () => new AbortController().signal;
  matches(t, await halod(['hook', 'claude-code'], { clock, input, stopSignal }), {
    exitCode: 2,
    err: /Halos is unavailable: .*start `halo up`/,
  });
});

t.test('the saved token is still used while only the server is stopped', async (t) => {
  const { home, url, halod } = await simulatedLaptop(t, 'ann', 'linux');
  await halod('setup claude-code');
  const state = new StateDirectory(join(home, '.halod'), systemHost);
  const claims = { exp: Date.now() / 1_000 + 600, device: DEVICE_ID };
  const token = `a.${Buffer.from(JSON.stringify(claims)).toString('base64url')}.c`;
  state.saveToken('claude-code', token);
  const identity = join(home, '.halod/device.json');
  const stopped = `http://127.0.0.1:${await freePort()}`;
  writeFileSync(identity, readFileSync(identity, 'utf8').replace(url, stopped));
  matches(t, await halod('token --agent claude-code --audience halo:gateway', { clock }), {
    exitCode: 0,
    out: `${token}\n`,
  });
});
