/** `halod prompt` against a scripted server. Its background process runs in this one. */
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import t, { type Test } from 'tap';
import { runHalod } from '#apps/halod/program.js';
import { systemClock } from '#runtime/time/clock.js';
import { matches } from '../../fixtures/match.js';
import { runInProcess } from '../../fixtures/programs/run-in-process.js';

const HOUR_MS = 3_600_000;

async function laptop(t: Test) {
  const state = {
    bodies: [] as string[],
    aheadMs: 0,
    /** Whether a prompt's wait lasts until the background process has ended. */
    isPatient: true,
    waits: 0,
    background: Promise.resolve() as Promise<unknown>,
    respond: (response: ServerResponse): unknown => {
      const expiresAt = new Date(Date.now() + state.aheadMs + HOUR_MS).toISOString();
      const notices = [{ id: 'a', text: 'Nearly \u001b[2Jused:', path: '/console/me', expiresAt }];
      return response.end(JSON.stringify({ notices, consoleUrl: 'https://halos.example' }));
    },
  };
  const server = createServer(async (request, response) => {
    state.bodies.push(await text(request));
    state.respond(response);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.teardown(() => void server.close().closeAllConnections());
  const path = join(t.testdir(), '.halod');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  mkdirSync(path);
  const identity = { url, id: 'dev_1', user: 'ann', credential: 'secret', rotatedAtMs: Date.now() };
  writeFileSync(join(path, 'device.json'), JSON.stringify(identity));
  const startMs = Date.now();
  let elapsedMs = 0;
  const clock = {
    ...systemClock,
    wallMs: () => startMs + state.aheadMs,
    monotonicMs: () => elapsedMs,
    schedule: (callback: () => void, ms: number) => {
      if (ms > 1_000) return systemClock.schedule(callback, 60_000);
      state.waits += 1;
      if (!state.isPatient) elapsedMs += ms;
      return systemClock.schedule(callback, 1);
    },
  };
  const run = (args: readonly string[], input = '', environment = {}) =>
    runInProcess(
      (words, console) =>
        runHalod(
          words,
          { ...console, environment },
          {
            clock,
            input: () => Readable.from([input]),
            startDetached: (words) => {
              state.background = run(words);
            },
          },
        ),
      [...args],
    );
  const prompt = (input = '{"session_id":"s1","prompt":"a secret plan"}') => {
    state.aheadMs += 1;
    state.waits = 0;
    return run(['prompt', 'claude-code', '--state-dir', path], input);
  };
  return { state, prompt, path, run };
}

const SHOWN =
  /^\{"systemMessage":"Halos: Nearly \S+used: https:\/\/halos.example\/console\/me"\}\n$/;

t.test('a notice is shown once until it expires, and the prompt stays on the device', async (t) => {
  const { state, prompt } = await laptop(t);
  const first = await prompt();
  matches(t, first, { exitCode: 0, out: SHOWN, err: '' });
  t.notMatch(first.out, /\\u001b/, 'control characters are escaped');
  matches(t, await prompt('\uFEFFnot JSON'), { exitCode: 0, out: '', err: '' });
  state.aheadMs += 2 * HOUR_MS;
  matches(t, await prompt(), { out: SHOWN });
  matches(t, JSON.parse(state.bodies[0]!), { agent: 'claude-code', session: 's1' });
  t.notMatch(state.bodies.join(), /secret plan/);
});

t.test('the session’s repository is sent without its credentials', async (t) => {
  const { state, prompt, path } = await laptop(t);
  const cwd = join(path, '../shop');
  mkdirSync(join(cwd, '.git'), { recursive: true });
  const config = '[remote "origin"]\nurl = https://ann:secret@example.com/acme/shop.git\n';
  writeFileSync(join(cwd, '.git/config'), config);
  await prompt(JSON.stringify({ session_id: 's1', cwd }));
  t.equal(JSON.parse(state.bodies[0]!).repository, 'example.com/acme/shop');
});

t.test('a response that is too late is shown with the next prompt', async (t) => {
  const { state, prompt } = await laptop(t);
  const { respond } = state;
  const arrived = new Promise<ServerResponse>((resolve) => {
    state.respond = resolve;
  });
  state.isPatient = false;
  matches(t, await prompt(), { exitCode: 0, out: '' });
  const response = await arrived;
  state.aheadMs += 5_000;
  state.respond = respond;
  respond(response);
  await state.background;
  matches(t, await prompt(), { out: SHOWN });
  t.equal(state.waits, 0, 'after a slow response, a prompt does not wait');
  await state.background;
});

t.test('a notice about one session is shown only there', async (t) => {
  const { state, prompt } = await laptop(t);
  const expiresAt = new Date(Date.now() + HOUR_MS).toISOString();
  const notices = [{ id: 'a', text: 'Hidden.', session: 's1', expiresAt }];
  state.respond = (response) => response.end(JSON.stringify({ notices }));
  matches(t, await prompt('{"session_id":"s2"}'), { exitCode: 0, out: '' });
  matches(t, await prompt(), { out: '{"systemMessage":"Halos: Hidden."}\n' });
});

t.test('no failure blocks a prompt', async (t) => {
  const { state, prompt, path } = await laptop(t);
  const failures: ((response: ServerResponse) => unknown)[] = [
    (response) => response.writeHead(404).end('{"code":"route_unknown"}'),
    (response) => response.end('<html>A captive portal</html>'),
    (response) => response.end('{"notices":[null]}'),
    (response) => response.destroy(),
  ];
  for (const respond of failures) {
    state.respond = respond;
    matches(t, await prompt(), { exitCode: 0, out: '', err: '' });
    await state.background;
  }
  writeFileSync(join(path, 'device.json'), '{');
  matches(t, await prompt(), { exitCode: 0, out: '', err: /damaged/ });
});

t.test('a client that would hide a notice leaves it for an interactive session', async (t) => {
  const { state, path, run } = await laptop(t);
  const transcript_path = join(path, 'transcript');
  const prompt = async (client: string, environment = {}) => {
    state.aheadMs += 1;
    const event = JSON.stringify({ session_id: 's1', transcript_path });
    const { out } = await run(['prompt', client, '--state-dir', path], event, environment);
    await state.background;
    return out;
  };
  t.equal(await prompt('claude-code', { CLAUDE_CODE_ENTRYPOINT: 'sdk-cli' }), '');
  writeFileSync(transcript_path, '{"payload":{"originator":"codex_exec"}}\n');
  t.equal(await prompt('codex'), '');
  t.equal(state.bodies.length, 2, 'the sessions are still reported');
  writeFileSync(transcript_path, '{"payload":{"originator":"codex-tui"}}\n');
  matches(t, await prompt('codex'), SHOWN);
});
