/** What coding agents may spend during an outage, and its record in the audit log. */

import t, { type Test } from 'tap';
import { OutageReports } from '#apps/gateway/admission/outage-reports.js';
import { ServerCalls } from '#client/transport/server-calls.js';
import { silentLog } from '#runtime/log/log.js';
import { systemRandom } from '#runtime/random.js';
import { systemClock } from '#runtime/time/clock.js';
import { requestFor, streamOf } from '../../fixtures/gateway/client.js';
import { COST } from '../../fixtures/gateway/replies.js';
import { GatewaySite, WITHIN_MS } from '../../fixtures/gateway/site.js';
import { STARTER } from '../../fixtures/hooks/starter.js';
import { matches } from '../../fixtures/match.js';
import { eventually } from '../../fixtures/programs/halo-server.js';

const USERS = Array.from({ length: 9 }, (_, at) => `user-${at + 1}`);
const personal = [{ agent: 'codex', scope: [], audiences: ['halo:gateway'], teams: ['staff'] }];
/** It holds more than half of its cost, and no more than that. */
const SMALL = { body: requestFor('chat', { max_tokens: 1 }) };

const site = await GatewaySite.start(t, {
  ...STARTER,
  'halos.yaml': JSON.stringify({ hooks: { mode: 'observe', onOutage: 'auto' } }),
  'workloads.yaml': JSON.stringify({ personal }),
  'teams.yaml': JSON.stringify({ teams: [{ name: 'staff', users: USERS }] }),
});
const { server } = site;

async function agentBehindProxy(t: Test, more: object = {}) {
  const [proxy, url] = await site.proxy(t);
  const config = { decide: true, onOutage: { codingAgents: 'auto', ...more } };
  const gateway = await site.gateway(t, { config, serverUrls: [url], isPatient: true });
  t.teardown(() => proxy.heal());
  await eventually(() => gateway.inner.admission.observeMode.allowsOutage, WITHIN_MS);
  const { user, id, credential } = await site.device();
  const body = { agent: 'codex', audiences: ['halo:gateway'] };
  const issued = await server.call('POST', '/api/v1/agent-credentials', {
    token: credential,
    body,
  });
  const token: string = issued.json.access_token;
  const passing = async (calls: number): Promise<number> => {
    let passed = 0;
    for (let n = 0; n < calls; n += 1) {
      if ((await gateway.call(token, SMALL)).status === 200) passed += 1;
    }
    return passed;
  };
  return { proxy, gateway, user, id, token, passing };
}

async function recordsOf(user: string, count = 1): Promise<any[]> {
  let found: any[] = [];
  const areRecorded = async () => {
    const { items } = (await server.admin('GET', '/api/v1/audit?kind=gateway.outage')).json;
    found = items.map((one: any) => one.record ?? one);
    found = found.filter((one) => JSON.stringify(one).includes(`"${user}"`));
    return found.length >= count;
  };
  await eventually(areRecorded, WITHIN_MS, 'the record of the outage');
  return found;
}

t.test('calls pass only within the last known balance, and are recorded afterward', async (t) => {
  const { proxy, gateway, user, id, token, passing } = await agentBehindProxy(t);
  await site.setLimit(user, 6 * COST);
  t.equal(await passing(2), 2);
  const startMs = Date.now();
  proxy.refuse();
  t.equal(await passing(10), 4);
  const endMs = Date.now();
  matches(t, (await gateway.call(token, SMALL)).json.error, {
    code: 'control_plane_unavailable',
    message: new RegExp(`last known to be left of the budget spend of ${user}`),
  });
  proxy.heal();
  const records = await recordsOf(user);
  const totals = { calls: 4, microusd: 4 * COST };
  const callers = [{ user, agent: 'codex', device: id, ...totals }];
  matches(t, records, [{ by: { type: 'gateway' }, data: { callers, ...totals } }]);
  const times = [startMs, Date.parse(records[0].data.from), Date.parse(records[0].data.to), endMs];
  t.strictSame(
    times,
    times.toSorted((one, other) => one - other),
  );
  await gateway.settled();
  t.strictSame(await site.spent(user), { used: 6 * COST, held: 0 });
});

t.test('a stream that runs when the allowance ends finishes, and is counted', async (t) => {
  const { proxy, gateway, user, token, passing } = await agentBehindProxy(t);
  await site.setLimit(user, 3 * COST);
  await passing(1);
  proxy.refuse();
  const { body, ...sent } = streamOf('chat');
  const small = { ...sent, body: { ...(body as object), max_tokens: 1 } };
  const [reply, call] = await gateway.begin(token, small);
  t.equal(await passing(5), 1, 'what the stream holds is not available');
  call.finish(1);
  t.match((await reply.ended).text, /\[DONE\]/);
  proxy.heal();
  matches(t, await recordsOf(user), [{ data: { calls: 2, microusd: 2 * COST } }]);
});

t.test('with budgets: allow, calls exceed the balance and are recorded too', async (t) => {
  const { proxy, user, passing } = await agentBehindProxy(t, { budgets: 'allow' });
  await site.setLimit(user, 2 * COST);
  await passing(1);
  proxy.refuse();
  t.equal(await passing(5), 5);
  proxy.heal();
  matches(t, await recordsOf(user), [{ data: { calls: 5 } }]);
});

t.test('the next process sends the reports of one that exited, 100 callers in each', async (t) => {
  const usageDir = t.testdir();
  const token = await site.gatewayToken();
  const open = (url: string, isUp: boolean) => {
    const system = { clock: systemClock, random: systemRandom, log: silentLog };
    const calls = new ServerCalls({ url, token }, system.clock);
    return new OutageReports({ calls, usageDir, outage: { isUp }, ...system });
  };
  const [proxy, url] = await site.proxy(t);
  proxy.refuse();
  const first = open(url, false);
  for (let n = 0; n < 101; n += 1) first.add({ user: 'many', device: `d${n}`, teams: [] }, 7);
  await first.close(1_000);
  const second = open(server.url, true);
  t.teardown(() => second.close(1_000));
  const costs = (await recordsOf('many', 2)).map(({ data }) => data.microusd);
  t.strictSame(costs.sort(), [7, 700]);
});

t.test('a repeated report is recorded once', async (t) => {
  const at = new Date().toISOString();
  const body = { id: 'one', from: at, to: at, callers: [{ user: 'twice', calls: 1, microusd: 1 }] };
  const token = await site.gatewayToken();
  const send = async () =>
    (await server.call('POST', '/api/v1/outage-reports', { token, body })).json;
  const { ref } = await send();
  t.strictSame(await send(), { ref });
  matches(t, await recordsOf('twice'), [{ ref }]);
});
