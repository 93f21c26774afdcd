/** What providers store: who may name an ID, and the tools that a thread keeps. */

import { hash } from 'node:crypto';
import t, { type Test } from 'tap';
import { PATHS, requestFor } from '#test/fixtures/gateway/client.js';
import { bodyFor, event } from '#test/fixtures/gateway/replies.js';
import {
  type GatewaySettings,
  GatewaySite,
  type TestGateway,
  WITHIN_MS,
} from '#test/fixtures/gateway/site.js';
import type { ProviderCall } from '#test/fixtures/gateway/stand-in.js';
import { matches } from '#test/fixtures/match.js';
import { eventually } from '#test/fixtures/programs/halo-server.js';

const site = await GatewaySite.start(t);
const { provider } = site;
const SEARCH = { type: 'web_search_20250305', name: 'web_search' };
const ADVISOR = { type: 'advisor_20260301', name: 'advisor', model: 'opus' };
const INTERPRETER = { type: 'code_interpreter', container: { type: 'auto' } };
const DENIED = '403 stored_id_denied';
const UNKNOWN = '404 thread_not_found';
let made = 0;

function newId(prefix: string): string {
  made += 1;
  return `${prefix}_${String(made).padStart(32, '0')}`;
}

/** Gives each response new IDs, and runs any code in the container that the request names. */
function respond(call: ProviderCall): void {
  const { tools = [], container } = call.json;
  const body: any = { ...bodyFor(call.path), id: newId('resp') };
  if (call.path.endsWith('/messages')) {
    const runsCode = tools.some(({ name }: any) => name === 'code_execution');
    if (runsCode) body.container = { id: container ?? newId('container') };
  } else {
    body.output = [{ ...body.output[0], id: newId('msg') }];
    body.conversation = call.json.conversation && { id: call.json.conversation };
    for (const { container: named } of tools) {
      const id = typeof named === 'string' ? named : newId('cntr');
      body.output.push({ type: 'code_interpreter_call', id: newId('ci'), container_id: id });
    }
  }
  call.reply(200, body);
}

async function start(t: Test, { config, ...settings }: GatewaySettings = {}) {
  const providerTools = ['web_search', 'advisor', 'code_interpreter', 'code_execution'];
  const models = Object.entries({ mini: 'openai', claude: 'anthropic', opus: 'anthropic' }).map(
    ([name, served]) => ({ name, provider: served, maxInputTokens: 10_000, providerTools }),
  );
  provider.onCall = respond;
  return site.gateway(t, { config: { models, ...config }, ...settings });
}

function callerAt(gateway: TestGateway, credential: string) {
  const send = (api: 'responses' | 'messages') => (more: object) =>
    gateway.call(credential, { path: PATHS[api], body: requestFor(api, more) });
  const message = send('messages');
  const turn = (id: string) => message({ thread: { type: 'continue', previous_message_id: id } });
  return { respond: send('responses'), message, turn };
}

async function twoUsers(gateway: TestGateway) {
  const ann = await site.device();
  const bob = await site.device();
  return {
    ann: callerAt(gateway, ann.credential),
    bob: callerAt(gateway, bob.credential),
    user: ann.user,
  };
}

async function lastCall(gateway: TestGateway) {
  await gateway.settled();
  return gateway.logs.findLast((line) => 'costMicrousd' in line)!;
}

t.test('an ID that the gateway saw created serves only its owner', async (t) => {
  const gateway = await start(t);
  const { ann, bob, user } = await twoUsers(gateway);
  const { id, output } = (await ann.respond({ tools: [INTERPRETER] })).json;
  const [message, run] = output;
  const otherDevice = callerAt(gateway, (await site.device(user)).credential);
  for (const named of [
    { previous_response_id: id },
    { input: [{ type: 'item_reference', id: message.id }] },
    { input: [{ id: run.id }] },
    { input: [{ type: 'message', role: 'assistant', id: message.id, content: [] }] },
    { input: [{ type: 'code_interpreter_call', container_id: run.container_id }] },
    { tools: [{ type: 'code_interpreter', container: run.container_id }] },
  ]) {
    const sent = provider.calls.length;
    t.equal((await bob.respond(named)).outcome, DENIED, JSON.stringify(named));
    t.equal(provider.calls.length, sent);
    t.equal((await otherDevice.respond(named)).outcome, '200');
  }
  const tools = [{ type: 'code_execution_20250825', name: 'code_execution' }];
  const first = (await ann.message({ thread: { type: 'create' }, tools })).json;
  t.equal((await bob.turn(first.id)).outcome, DENIED);
  t.equal((await bob.message({ container: first.container.id, tools })).outcome, DENIED);
  t.equal((await ann.turn(first.id)).outcome, '200');
});

t.test('a stream that was cut still has its owner', async (t) => {
  const gateway = await start(t);
  const { ann, bob } = await twoUsers(gateway);
  const id = newId('resp');
  provider.onCall = (call) => {
    call.send(event({ type: 'response.created', response: { id } }));
    call.response.end();
  };
  await ann.respond({ stream: true });
  t.equal((await bob.respond({ previous_response_id: id })).outcome, DENIED);
});

t.test('using an ID never claims it, and neither does a short or unstored one', async (t) => {
  const gateway = await start(t);
  const { ann, bob } = await twoUsers(gateway);
  const tools = [{ type: 'code_interpreter', container: newId('cntr') }];
  for (const named of [{ conversation: newId('conv') }, { tools }]) {
    await bob.respond(named);
    t.equal((await ann.respond(named)).outcome, '200');
  }
  for (const created of [{ id: 'resp_7' }, { id: newId('resp'), store: false }]) {
    provider.onCall = (call) => call.reply(200, { ...bodyFor(call.path), ...created });
    await bob.respond({});
    t.equal((await ann.respond({ previous_response_id: created.id })).outcome, '200');
  }
});

t.test('an ID that a caching proxy returns to two callers serves both', async (t) => {
  const { ann, bob } = await twoUsers(await start(t));
  const id = newId('resp');
  provider.onCall = (call) => call.reply(200, { ...bodyFor(call.path), id });
  for (const caller of [ann, bob, bob]) await caller.respond({});
  t.equal((await ann.respond({ previous_response_id: id })).outcome, '200');
});

t.test('each run of a workload is the same owner', async (t) => {
  provider.onCall = respond;
  const gateway = await site.gateway(t, { config: { budgets: [], requireOwner: true } });
  const at = async (agent: string) => callerAt(gateway, await site.agentToken(agent));
  const { id } = (await (await at('planner')).respond({})).json;
  t.equal((await (await at('planner')).respond({ previous_response_id: id })).outcome, '200');
  t.equal((await (await at('brief')).respond({ previous_response_id: id })).outcome, DENIED);
});

t.test('kills and prices apply to the later turns of a thread', async (t) => {
  const gateway = await start(t);
  const { ann } = await twoUsers(gateway);
  const created = await ann.message({ thread: { type: 'create' }, tools: [SEARCH, ADVISOR] });
  const iterations = [
    { type: 'advisor_message', model: 'opus', input_tokens: 10, output_tokens: 100 },
  ];
  provider.onCall = (call) => {
    const usage = { input_tokens: 100, output_tokens: 20, iterations };
    call.reply(200, { ...bodyFor(call.path), id: newId('msg'), usage });
  };
  const { id } = (await ann.turn(created.json.id)).json;
  matches(t, await lastCall(gateway), {
    costMicrousd: 400 + 10 * 5 + 100 * 25,
    estimated: undefined,
  });
  for (const [kind, target] of [
    ['tool', 'anthropic%2Fweb_search'],
    ['model', 'opus'],
  ] as const) {
    await t.test(target, async (t) => {
      await site.kill(t, kind, target);
      t.equal((await ann.turn(id)).outcome, '403 killed');
    });
  }
  t.equal((await ann.turn(id)).outcome, '200');
});

t.test('an unknown thread is rejected', async (t) => {
  const { ann } = await twoUsers(await start(t));
  const rejected = await ann.turn(newId('msg'));
  t.equal(rejected.outcome, UNKNOWN);
  t.equal(rejected.json.error.details.error_code, 'thread_not_found');
});

/** Resolves when the server knows that the ID is not a stranger's. */
async function recorded(id: string): Promise<void> {
  const token = await site.gatewayToken();
  const body = { owner: '0'.repeat(20), ids: [hash('sha256', id).slice(0, 20)] };
  const hasOwner = async () =>
    (await site.server.call('POST', '/api/v1/stored-ids/lookups', { token, body })).json
      .owners[0] === 'other';
  await eventually(hasOwner, WITHIN_MS, 'the owner');
}

t.test('an ID serves only its owner at a gateway that has never seen it', async (t) => {
  const ann = await site.device();
  const bob = await site.device();
  const first = callerAt(await start(t), ann.credential);
  const { id, output } = (await first.respond({ tools: [INTERPRETER] })).json;
  const [message, run] = output;
  await recorded(run.container_id);
  const [proxy, url] = await site.proxy(t);
  const second = await start(t, { serverUrls: [url] });
  proxy.watch((chunk) => {
    const at = chunk.indexOf('/stored-ids/lookups');
    // The proxy sends the lookup to a path that the server lacks.
    if (at >= 0) chunk.write('/absent', at);
    return 'pass';
  });
  const unchecked = await callerAt(second, bob.credential).respond({ previous_response_id: id });
  t.equal(unchecked.outcome, '503 control_plane_unavailable', 'a lookup’s 404 is an outage');
  proxy.watch(undefined);
  for (const named of [
    { previous_response_id: id },
    { input: [{ type: 'item_reference', id: message.id }] },
    { tools: [{ type: 'code_interpreter', container: run.container_id }] },
  ]) {
    const sent = provider.calls.length;
    t.equal((await callerAt(second, bob.credential).respond(named)).outcome, DENIED);
    t.equal(provider.calls.length, sent);
    t.equal((await callerAt(second, ann.credential).respond(named)).outcome, '200');
  }
  await second.settled();
  t.strictSame(await site.spent(bob.user), { used: 0, held: 0 }, 'a denial holds nothing');
});

t.test('a call that stores nothing causes no write, and a known ID no lookup', async (t) => {
  const gateway = await start(t);
  const { ann } = await twoUsers(gateway);
  const requests = t.capture(gateway.inner.calls, 'call', gateway.inner.calls.call);
  const paths = () =>
    requests().flatMap(({ args: [{ url }] }) => (url.includes('stored-ids') ? url : []));
  const history = { store: false, input: [{ role: 'user', content: 'Hi', id: newId('msg') }] };
  await ann.message({});
  await ann.respond(history);
  await ann.respond(history);
  t.strictSame(paths(), ['/api/v1/stored-ids/lookups']);
  const { id } = (await ann.respond({})).json;
  await ann.respond({ previous_response_id: id, store: false });
  t.strictSame(paths(), ['/api/v1/stored-ids']);
});

t.test('in an outage, an unknown reference waits, and an owner is reported later', async (t) => {
  const [proxy, url] = await site.proxy(t);
  const onOutage = { credentials: '15m', budgets: 'allow' };
  const gateway = await start(t, { serverUrls: [url], config: { onOutage } });
  const { ann } = await twoUsers(gateway);
  await ann.respond({});
  proxy.refuse();
  const history = { input: [{ role: 'user', content: 'Hi', id: newId('msg') }] };
  const during = await ann.respond(history);
  t.equal(during.outcome, '200');
  const unknown = await ann.respond({ previous_response_id: newId('resp') });
  t.equal(unknown.outcome, '503 control_plane_unavailable');
  proxy.heal();
  await recorded(during.json.id);
});

t.test('a call that ran a container without a price is marked as estimated', async (t) => {
  const gateway = await start(t);
  const { ann } = await twoUsers(gateway);
  await ann.respond({ tools: [INTERPRETER] });
  t.equal((await lastCall(gateway))['estimated'], true);
  await ann.message({ tools: [{ type: 'code_execution_20250825', name: 'code_execution' }] });
  t.equal((await lastCall(gateway))['estimated'], true);
  await ann.message({ tools: [SEARCH] });
  t.notOk((await lastCall(gateway))['estimated']);
});
