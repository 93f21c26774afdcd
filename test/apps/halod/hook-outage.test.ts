/** What counts as an outage for the hook and the token helper. No command is run. */
import t, { type Test } from 'tap';
import { Timeouts } from '#apps/halod/hook/timeouts.js';
import { WRITE_DEADLINE_MS } from '#runtime/actors/actor.js';
import { selfSigned } from '../../fixtures/http/certificate.js';
import { matches } from '../../fixtures/match.js';
import { laptop, problem, type Reply, reply } from './fixtures/outage-laptop.js';
import { enrolledAt, serve } from './fixtures/scripted-server.js';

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

t.test('with onOutage: deny, reset connections block the call within four seconds', async (t) => {
  const { state, hook } = await laptop(t, 'deny');
  state.all = (response) => response.destroy();
  matches(t, await hook(), /^Halos blocked this call, because Halos is unavailable/);
  t.ok(state.attempts.at(-1)!.atMs >= 3_250, 'it waits for a restart');
  t.ok(state.elapsedMs < 4_000, `after ${state.elapsedMs} ms`);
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

t.test('without a probe, two timeouts shorten the wait briefly, and kills arrive', async (t) => {
  const { state, hook } = await laptop(t);
  const { hang } = state;
  const waitsOf = async (calls: number): Promise<number[]> => {
    const waitsMs = [];
    for (let at = 0; at < calls; at += 1) {
      const beforeMs = state.elapsedMs;
      t.equal(await hook(), 'allowed');
      waitsMs.push(state.elapsedMs - beforeMs);
    }
    return waitsMs;
  };
  state.all = hang;
  t.strictSame(await waitsOf(4), [5_000, 5_000, 1_000, 1_000]);
  state.elapsedMs += 15_000;
  t.strictSame(await waitsOf(2), [5_000, 1_000]);
  state.all = undefined;
  await waitsOf(1);
  state.all = hang;
  t.strictSame(await waitsOf(1), [5_000], 'a response ends the short waits');
  state.all = problem(403, 'device_killed');
  matches(t, await hook(), /device_killed/);
  state.all = hang;
  const beforeMs = state.elapsedMs;
  matches(t, await hook(), /Halos is unavailable/);
  t.equal(state.elapsedMs - beforeMs, 3 * 7_000 + 2 * 250, 'a blocked call waits in full');
  t.ok(7_000 > WRITE_DEADLINE_MS + 500, 'the server reports a slow commit first');
});

const FORBIDDEN = reply(200, { decision: 'deny', reasons: ['forbidden'], onOutage: 'allow' });

t.test('a forbidden command is denied although one replica is bad', async (t) => {
  const { state, hook } = await laptop(t);
  const slowly: Reply = (response) => {
    state.elapsedMs += 1_500;
    problem(503, 'store_unavailable')(response);
  };
  for (const bad of [state.hang, slowly, reply(502, 'Bad Gateway')]) {
    state.attempts = [];
    state.calls = (response) => (state.attempts.length <= 2 ? bad : FORBIDDEN)(response);
    matches(t, await hook(), /forbidden/);
    t.equal(new Set(state.attempts.map(({ url }) => url)).size, 1, 'the attempts share an ID');
  }
});

t.test('in a long outage, each command gets two attempts and no long wait', async (t) => {
  for (const [name, waitMsMax] of [
    ['silence', 1_000],
    ['errors', 100],
  ] as const) {
    const { state, hook } = await laptop(t);
    state.all = name === 'silence' ? state.hang : problem(503, 'store_unavailable');
    for (let count = 0; count < 5; count += 1) await hook();
    const counts = [];
    for (let count = 0; count < 10; count += 1) {
      const beforeMs = state.elapsedMs;
      state.attempts = [];
      t.equal(await hook(), 'allowed');
      t.ok(state.elapsedMs - beforeMs <= waitMsMax, name);
      counts.push(state.attempts.length);
    }
    t.equal(Math.min(...counts), 2, name);
    t.ok(counts.reduce((sum, one) => sum + one) <= 22, `${name}: ${counts}`);
  }
});

/** A laptop whose last call has timed out, and a function that runs the probe that it started. */
async function afterTimeout(t: Test) {
  const scene = await laptop(t);
  const { state, hook, run } = scene;
  state.calls = state.hang;
  t.equal(await hook(), 'allowed');
  const args = state.detached.find(([command]) => command === 'hook-probe') ?? [];
  t.strictSame(args.slice(0, 3), ['hook-probe', 'codex', '--state-dir']);
  /** Returns how long the probe ran. */
  const probe = async (): Promise<number> => {
    const beforeMs = state.elapsedMs;
    matches(t, await run(args.slice(0, 2)), { exitCode: 0, err: '' });
    return state.elapsedMs - beforeMs;
  };
  return { ...scene, probe };
}

for (const delayMs of [1_300, 4_000]) {
  t.test(`after one timeout, a server that takes ${delayMs} ms decides every call`, async (t) => {
    const { state, hook, after } = await afterTimeout(t);
    state.calls = after(delayMs, FORBIDDEN);
    for (let count = 0; count < 3; count += 1) matches(t, await hook(), /forbidden/);
  });

  t.test(`the probe ends the short waits once the server responds in ${delayMs} ms`, async (t) => {
    const { state, hook, after, probe } = await afterTimeout(t);
    const recoversAtMs = state.elapsedMs + 30_000;
    const slowly = after(delayMs, FORBIDDEN);
    state.calls = (response) => (state.elapsedMs < recoversAtMs ? state.hang : slowly)(response);
    t.equal(await probe(), 30_000 + delayMs);
    matches(t, await hook(), /forbidden/);
  });
}

t.test('while tool calls hang, the probe keeps the waits short, for two minutes', async (t) => {
  const { state, stateDirectory, clock, hook, after, probe } = await afterTimeout(t);
  const timeouts = new Timeouts(stateDirectory, clock);
  const hungAtMs: number[] = [];
  state.calls = (response) => {
    if (timeouts.isServerHung) hungAtMs.push(state.elapsedMs);
    state.hang(response);
  };
  const startMs = state.elapsedMs;
  t.equal(await probe(), 120_000, 'although the server responds to every other request');
  t.equal(hungAtMs[0], startMs + 5_000);
  t.ok(hungAtMs.at(-1)! >= startMs + 115_000);
  state.calls = after(1_300, FORBIDDEN);
  matches(t, await hook(), /forbidden/, 'the short waits end with the probe');
});

t.test('a prompt failure ends the probe and the short waits', async (t) => {
  const { state, hook, after, probe } = await afterTimeout(t);
  await hook();
  state.calls = problem(503, 'store_unavailable');
  t.ok((await probe()) < 3_000);
  state.calls = after(1_300, FORBIDDEN);
  matches(t, await hook(), /forbidden/);
});

t.test('concurrent calls that time out together do not shorten the wait', async (t) => {
  const { state, hook, after } = await laptop(t);
  state.calls = state.hang;
  await Promise.all([hook(), hook(), hook()]);
  state.calls = after(1_300, FORBIDDEN);
  matches(t, await hook(), /forbidden/);
});
