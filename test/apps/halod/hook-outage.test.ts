/** What counts as an outage for the hook and the token helper. No command is run. */
import type { ServerResponse } from 'node:http';
import { Readable } from 'node:stream';
import t, { type Test } from 'tap';
import { WRITE_DEADLINE_MS } from '#runtime/actors/actor.js';
import { systemClock } from '#runtime/time/clock.js';
import { selfSigned } from '../../fixtures/http/certificate.js';
import { matches } from '../../fixtures/match.js';
import { DEVICE_ID, enrolledAt, serve } from './fixtures/scripted-server.js';

type Reply = (response: ServerResponse) => unknown;

const reply =
  (status: number, body: string | object, headers = {}): Reply =>
  (response) =>
    response.writeHead(status, headers).end(typeof body === 'string' ? body : JSON.stringify(body));
const problem = (status: number, code: string): Reply =>
  reply(status, { type: `/docs/errors#${code}`, title: code, code });

const FOREIGN: Record<string, Reply> = {
  'an allow-list’s page': reply(403, '<h1>Connect to the VPN</h1>'),
  'a redirect to a sign-in': reply(302, '', { location: '/sign-in' }),
  'a CDN’s 521': reply(521, 'Web server is down'),
  'a captive portal': reply(200, '<html>'),
  'another API’s success': reply(200, { ok: true }),
  'another API’s error': reply(401, { code: 'access_denied' }),
  'a firewall’s 503': reply(503, 'Blocked'),
  'a reset connection': (response) => response.destroy(),
};
const FIRST_PAUSE_MS = 250;
const LAST_PAUSE_MS = 2_000;
const TOKEN = ['token', '--agent', 'codex', '--audience', 'halo:gateway'];

async function laptop(t: Test, onOutage = 'allow') {
  const claims = JSON.stringify({ device: DEVICE_ID, exp: Date.now() / 1_000 + 3_600 });
  const token = `a.${Buffer.from(claims).toString('base64url')}.c`;
  const device = { id: DEVICE_ID };
  const healthy = { decision: 'allow', mode: 'observe', onOutage, device, access_token: token };
  const state = {
    /** Responds instead of the server: to all requests, or only to those with a call. */
    all: undefined as Reply | undefined,
    calls: undefined as Reply | undefined,
    elapsedMs: 0,
    pausesLeft: 0,
    waitsMs: [] as number[],
    expire: (): void => undefined,
  };
  const url = await serve(t, (request, response) => {
    const ofCall = request.url?.includes('/calls?') ? state.calls : undefined;
    request.resume().on('end', () => (ofCall ?? state.all ?? reply(200, healthy))(response));
  });
  const startMs = Date.now();
  const clock = {
    ...systemClock,
    wallMs: () => startMs + state.elapsedMs,
    monotonicMs: () => state.elapsedMs,
    // A request times out only if the server calls `expire`. Pauses before retries are short.
    schedule: (callback: () => void, ms: number) => {
      if (ms === FIRST_PAUSE_MS) state.pausesLeft = 3;
      const isPause = state.pausesLeft > 0 && ms <= LAST_PAUSE_MS;
      if (isPause) state.pausesLeft -= 1;
      state.expire = () => {
        state.waitsMs.push(ms);
        state.elapsedMs += ms;
        callback();
      };
      return systemClock.schedule(callback, isPause ? 1 : 60_000);
    },
  };
  const home = t.testdir();
  const halod = enrolledAt(home, url);
  const hook = async (variables = {}, client = 'codex', tool = 'Bash'): Promise<string> => {
    const event = { session_id: 's', cwd: home, tool_name: tool, tool_input: { command: 'ls' } };
    const input = () => Readable.from([JSON.stringify(event)]);
    const ran = await halod(['hook', client, '--wait', '0s'], { clock, input }, variables);
    return ran.exitCode === 0 && ran.out === '' ? 'allowed' : ran.out + ran.err;
  };
  t.equal(await hook(), 'allowed');
  const printSettings = () => halod(['setup', 'codex', '--hooks-only', '--print'], { clock });
  return { state, home, hook, printSettings, token: () => halod(TOKEN, { clock }) };
}

for (const [name, foreign] of Object.entries(FOREIGN)) {
  t.test(`${name} is an outage only if a request without the call fails too`, async (t) => {
    const { state, hook } = await laptop(t);
    state.all = foreign;
    t.equal(await hook(), 'allowed');
    state.all = undefined;
    state.calls = foreign;
    matches(t, await hook(), /^Halos blocked this call, because a firewall or proxy/);
  });
}

t.test('with onOutage: deny, a foreign page blocks the call as an outage', async (t) => {
  const { state, hook } = await laptop(t, 'deny');
  state.all = reply(403, '<html>');
  matches(
    t,
    await hook(),
    /^Halos blocked this call, because Halos is unavailable: .* returned 403/,
  );
});

t.test('Halos’s own 503 is an outage, and its 500 is not', async (t) => {
  const { state, hook } = await laptop(t);
  state.calls = problem(503, 'store_unavailable');
  t.equal(await hook(), 'allowed');
  state.calls = problem(500, 'internal_error');
  matches(t, await hook(), /could not check: internal_error/);
});

t.test('a replica that fails once does not look like a firewall', async (t) => {
  const { state, hook } = await laptop(t);
  state.calls = (response) => {
    state.calls = reply(200, { decision: 'deny', reasons: ['second_attempt'] });
    reply(502, 'Bad Gateway')(response);
  };
  matches(t, await hook(), /second_attempt/);
});

t.test('an untrusted certificate and an unsupported proxy are outages', async (t) => {
  const { home, hook } = await laptop(t);
  enrolledAt(home, await serve(t, () => t.fail('no request is sent'), selfSigned('127.0.0.1')));
  t.equal(await hook(), 'allowed');
  // The proxy's setting is rejected before any name is looked up.
  enrolledAt(home, 'https://halos.invalid');
  t.equal(await hook({ ALL_PROXY: 'socks5://127.0.0.1:1' }), 'allowed');
});

t.test('a kill holds during an outage, whichever request has seen it', async (t) => {
  for (const seenBy of ['hook', 'probe', 'token']) {
    await t.test(seenBy, async (t) => {
      const { state, hook, token } = await laptop(t);
      state.all = problem(403, 'device_killed');
      if (seenBy === 'probe') state.calls = reply(403, '<html>');
      t.match(seenBy === 'token' ? (await token()).err : await hook(), /device_killed/);
      state.all = reply(403, '<html>');
      matches(t, await hook(), /^Halos blocked this call, because Halos is unavailable/);
    });
  }
});

const killed = (target: string): Reply =>
  reply(200, { decision: 'deny', reasons: [`killed:${target}`], onOutage: 'deny' });
const OUTAGE = /^Halos blocked this call, because Halos is unavailable/;

t.test('an agent’s kill holds during an outage, until that agent’s call passes', async (t) => {
  for (const seenBy of ['hook', 'token']) {
    await t.test(seenBy, async (t) => {
      const { state, hook, token, printSettings } = await laptop(t);
      state.all = seenBy === 'hook' ? killed('agent/codex') : problem(403, 'agent_killed');
      t.match(seenBy === 'hook' ? await hook() : (await token()).err, /killed/);
      for (const isAllowed of [false, true]) {
        state.all = undefined;
        t.equal((await printSettings()).exitCode, 0);
        t.equal(await hook({}, isAllowed ? 'codex' : 'claude-code'), 'allowed');
        state.all = reply(403, '<html>');
        matches(t, await hook(), isAllowed ? /^allowed$/ : OUTAGE);
        t.equal(await hook({}, 'claude-code'), 'allowed');
      }
    });
  }
});

t.test('a team’s kill holds for every agent, and a tool’s for that tool', async (t) => {
  const { state, hook, printSettings } = await laptop(t);
  const useTool = () => hook({}, 'codex', 'mcp__db__drop');
  state.all = killed('team/shop');
  matches(t, await hook(), /killed/);
  state.all = undefined;
  await printSettings();
  state.all = reply(403, '<html>');
  matches(t, await hook({}, 'claude-code'), OUTAGE);

  state.all = killed('tool/db/drop');
  matches(t, await useTool(), /killed/);
  state.all = undefined;
  await hook();
  state.all = reply(403, '<html>');
  t.equal(await hook(), 'allowed');
  matches(t, await useTool(), OUTAGE);
});

t.test('the last model token bridges a foreign page', async (t) => {
  const { state, token } = await laptop(t);
  const { out } = await token();
  state.all = reply(403, '<html>');
  matches(t, await token(), { exitCode: 0, out });
});

t.test('after a timeout, allowed calls wait briefly for a minute, and kills arrive', async (t) => {
  const { state, hook } = await laptop(t);
  const hang = (): void => state.expire();
  const waitsOf = async (calls: number): Promise<number[]> => {
    for (let at = 0; at < calls; at += 1) t.equal(await hook(), 'allowed');
    return state.waitsMs.splice(0);
  };
  state.all = hang;
  t.strictSame(await waitsOf(3), [5_000, 1_000, 1_000]);
  state.elapsedMs += 60_000;
  t.strictSame(await waitsOf(2), [5_000, 1_000]);
  state.all = undefined;
  await waitsOf(1);
  state.all = hang;
  t.strictSame(await waitsOf(1), [5_000], 'a response ends the short waits');
  state.all = problem(403, 'device_killed');
  matches(t, await hook(), /device_killed/);
  state.all = hang;
  matches(t, await hook(), /Halos is unavailable/);
  t.strictSame(state.waitsMs, [7_000, 7_000, 7_000], 'a call that is blocked waits in full');
  t.ok(state.waitsMs[0]! > WRITE_DEADLINE_MS + 500, 'the server reports a slow commit first');
});
