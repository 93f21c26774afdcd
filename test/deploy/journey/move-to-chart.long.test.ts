/** A used setup moves to the chart, and then has all its pods replaced during long responses. */
import t from 'tap';
import {
  isIsolated,
  OFFLINE,
  runIsolated,
  skipOnboarding,
} from '../../apps/gateway/fixtures/workstation.js';
import { TEXT } from '../../fixtures/gateway/replies.js';
import type { ProviderCall } from '../../fixtures/gateway/stand-in.js';
import { containing, matches } from '../../fixtures/match.js';
import { pause } from '../../fixtures/programs/halo-server.js';
import { Cluster } from './cluster.js';
import { Company, USER } from './company.js';
import { deployUp } from './machines.js';

const RESPONSE_SECONDS = 120;
const SLOW = 'Think for two minutes.';

/** A response with long thinking sends only pings for a while. */
async function respond(call: ProviderCall): Promise<void> {
  if (!call.body.includes(SLOW) || call.json.stream !== true) return call.finish();
  call.send(call.events[0]!);
  for (let second = 0; second < RESPONSE_SECONDS; second += 1) {
    await pause(1000);
    call.send('event: ping\ndata: {"type":"ping"}\n\n');
  }
  call.finish(1);
}

if (!isIsolated()) {
  runIsolated(t, import.meta.url, 'a setup moves to the chart', 'caddy', 'helm');
} else {
  const company = await Company.found(t);
  const { laptop, setup } = company;
  setup.provider.onCall = respond;
  laptop.programMaxMs = 3 * RESPONSE_SECONDS * 1000;
  skipOnboarding(laptop.home);
  const claude = (prompt: string) =>
    laptop.spawn(process.env['CLAUDE_CODE_PROGRAM']!, ['-p', prompt], OFFLINE);
  const answered = { code: 0, out: containing(TEXT) };

  const stopCaddy = await deployUp(t, company);
  await company.signIn();
  await company.enroll();
  await laptop.must('halod', 'setup', 'claude-code');
  await company.connect();
  const earlierToken = await company.agentToken();
  const before = await claude('Say hello');
  await stopCaddy();
  const cluster = await Cluster.deploy(t, company);

  await t.test('the laptop, its token, the session and the connection keep working', async (t) => {
    matches(t, [before, await claude('Say hello')], [answered, answered]);
    t.equal((await company.callModel(earlierToken)).status, 200);
    t.equal(await company.signedInUser(), USER);
    t.equal(await company.callTool(), 'done');
    matches(t, await company.hook('npm link'), { decision: 'deny' });
  });

  await t.test('replacing every pod during two-minute responses fails no call', async (t) => {
    const isWhole = async (content: string) => {
      const messages = [{ role: 'user', content }];
      const { status, text } = await company.callModel(earlierToken, { messages });
      return (status === 200 && text.includes('message_stop')) || `${status} ${text}`;
    };
    const slowCalls = () => setup.provider.calls.filter(({ body }) => body.includes(SLOW));
    const slow = claude(SLOW);
    while (slowCalls().length === 0) await pause(100);
    const calls: Promise<unknown>[] = [];
    const decisions: string[] = [];
    let isReplacing = true;
    const replaced = cluster.replacePods().finally(() => {
      isReplacing = false;
    });
    for (let turn = 0; isReplacing; turn += 1) {
      calls.push(isWhole(turn % 10 < 2 ? SLOW : 'Hello').catch(String));
      decisions.push((await company.hook('ls')).decision);
      await pause(500);
    }
    t.strictSame(await replaced, [0, 0, 0, 0], 'every pod exited by itself');
    t.strictSame([...new Set(await Promise.all(calls))], [true], `${calls.length} model calls`);
    t.strictSame([...new Set(decisions)], ['allow']);
    matches(t, await slow, answered);
    const fromClaude = slowCalls().filter(({ json }) => json.tools?.length > 0);
    t.equal(fromClaude.length, 1, 'Claude Code did not have to repeat its call');
  });
}
