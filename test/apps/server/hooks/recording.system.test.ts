/** What the audit log and the activity log keep of a hook call. No command is ever run. */
import { hash } from 'node:crypto';
import root from 'tap';
import { calls } from '#actors/calls/contract.js';
import { decisions } from '#actors/decisions/contract.js';
import { decide } from '#actors/decisions/decision-flow.js';
import type { JsonObject } from '#audit/format/canonical-json.js';
import { localRequest } from '#coding-agents/hooks/requests.js';
import { localCall } from '#coding-agents/hooks/tool-calls.js';
import { canonicalRequest } from '#policy/request/request.js';
import { systemClock } from '#runtime/time/clock.js';
import {
  BY_ROOT,
  policyWith,
  replicaWith,
  WANTED,
} from '#test/actors/decisions/mandates/fixtures/replicas.js';
import { WITH_SECRET } from '#test/fixtures/hooks/secret-commands.js';
import { STARTER } from '#test/fixtures/hooks/starter.js';
import { keepAlive } from '#test/fixtures/keep-alive.js';
import { matches, rejectsWith } from '#test/fixtures/match.js';
import { type BackendReplica, onEachBackend } from '#test/fixtures/replicas/each-backend.js';

keepAlive(root);

const RULES = `
permit (principal is Agent, action, resource);
@id("no-drop") forbid (principal, action == Action::"shell:run", resource)
when { context.command like "*-pthe-real-one*" };
@id("no-slash") forbid (principal, action == Action::"file:read", resource)
when { context.path like "*/slash*" };
@id("ask") @confirm permit (principal is Agent, action, resource == Program::"helm");
@id("approve") @approval("required")
permit (principal is Agent, action, resource == Program::"tofu");
@id("approve-tool") @approval("required")
permit (principal is Agent, action, resource == Tool::"db/run");`;
const TEXT = { 'audit-log.yaml': 'allowedCommands: text' };
const OBSERVE = { 'halos.yaml': 'hooks: {mode: observe}' };
const MASK = /\[hmac-sha256:\w+:\w+\]/g;
const directory = '/Users/ann/shop';
const workspace = { home: '/Users/ann', directory, realPath: String, exists: () => false };

async function hookOn(
  replica: BackendReplica,
  files: Record<string, string> = {},
  canConfirm = true,
) {
  const schema = { 'schema.cedarschema': STARTER['schema.cedarschema']! };
  const { ask } = await replicaWith(
    replica,
    policyWith({ ...schema, 'halos.yaml': 'version: 1', 'hooks.cedar': RULES, ...files }, {}),
  );
  const use = (tool: string, input: JsonObject, device = {}) => {
    const call = localCall('codex', tool, input, { ...workspace, ...device });
    const principal = { type: 'Agent', id: 'codex' };
    const requests = call.actions.map((action) => localRequest(principal, action, directory));
    const session = { device: 'dev_1', user: 'ann', agent: 'codex', session: 's' } as const;
    return decide(ask, {
      request: requests[0]!,
      caller: { type: 'device', id: 'dev_1', user: 'ann' },
      credential: {
        caller: { user: 'ann', device: 'dev_1', agent: 'codex', chain: ['codex'] },
        agent: { user: 'ann', actor: 'codex', actors: ['codex'], depth: 0, scope: [] },
      },
      arguments: call.arguments,
      hook: { ...session, tool, directory, canConfirm, isPersonal: true, requests },
    });
  };
  const throughGateway = (input: JsonObject) =>
    decide(ask, {
      request: canonicalRequest({
        principal: { type: 'Agent', id: 'codex' },
        action: 'tool:call',
        resource: { type: 'Tool', id: 'db/run' },
      }),
      caller: { type: 'gateway', id: 'gw_1' },
      arguments: input,
    });
  return {
    use,
    throughGateway,
    bash: (command: string, device = {}) => use('Bash', { command }, device),
  };
}

/** The decisions' events, with `█` for each mask. */
async function eventsOf(replica: BackendReplica): Promise<any[]> {
  const events = (await replica.recorded()).filter(({ kind }) => kind === 'decision.made');
  return JSON.parse(JSON.stringify(events).replace(MASK, '█'));
}

onEachBackend('no field of a record has a secret', WANTED, async (one, _, t) => {
  const { bash, use } = await hookOn(one, { ...OBSERVE, ...TEXT });
  const results = [];
  for (const secret of ['Zebra', 'Zebra=Zebra', 'slash//Zebra.1']) {
    const commands = WITH_SECRET.map((command) => command.replace('█', secret));
    results.push(...(await Promise.all(commands.map(bash))));
  }
  results.push(await bash('npx --token Zebra deploy'));
  results.push(await bash(`./ghp_${'Zebra'.repeat(8)}`));
  results.push(await use('Read', { file_path: `/${'a'.repeat(180)}/ghp_${'Zebra'.repeat(30)}` }));
  results.push(await use('WebFetch', { url: 'https://a1Zebra2b3c4d5@example.com/' }));
  const all = [...(await eventsOf(one)), ...results.map(({ activity }) => activity)];
  t.equal(all.length, 2 * results.length);
  t.strictSame(
    all.filter((each) => /Zebra|"-Z"/.test(JSON.stringify(each))),
    [],
  );
});

onEachBackend('fields are masked alike, and the policy is not', WANTED, async (one, _, t) => {
  const { bash } = await hookOn(one, TEXT);
  await bash(`mysql -u root -p'a b' -Ne "drop $(date)"`);
  await bash('mysql -u root -proot');
  await bash('TOKEN=prod kubectl delete namespace prod');
  await bash('redis-cli -a slash/abc ping');
  await bash('echo pass | docker login --password-stdin');
  await bash('redis-cli -a cli ping');
  t.strictSame((await bash('mysql -pthe-real-one')).reasons, ['no-drop']);
  const [first, repeated, target, path, piped, short] = await eventsOf(one);
  t.strictSame(first.data.arguments, { command: `mysql -u root -p'█' -Ne "drop $(date)"` });
  matches(t, first.data.context, {
    command: 'mysql -u root -p█ -Ne drop $(…)',
    args: ['-u', 'root', '-p█', '-Ne', '-N', '-e', 'drop $(…)'],
  });
  t.strictSame(first.masked.toSorted(), [
    '/data/arguments/command',
    '/data/context/args/2',
    '/data/context/command',
  ]);
  t.equal(new Set(JSON.stringify((await one.recorded())[0]).match(MASK)).size, 1, 'one mask');
  t.strictSame(repeated.data.context.args, ['-u', 'root', '-p█', '-p']);
  matches(t, piped.data.context, { command: 'echo █', args: ['█'] });
  matches(t, short.data.context, { command: 'redis-cli -a █ ping', args: ['-a', '█', 'ping'] });
  t.strictSame(target.data.context.args, ['delete', 'namespace', 'prod']);
  matches(t, path.data, {
    resource: { id: `${directory}/█` },
    context: { path: `${directory}/█` },
  });
});

onEachBackend('an approval is masked, and bound to the secret', WANTED, async (one, two, t) => {
  const { bash, use } = await hookOn(one);
  const command = 'A_KEY=Zebra B_KEY="$(rm -rf ~)" tofu apply';
  const { ref } = await bash(command);
  await bash('tofu apply --token "$(cat a)"');
  await use('mcp__db__run', { command: 'mysql -pZebra', sql: "ALTER USER a PASSWORD 'Zebra'" });
  const { items } = await two.ask(decisions).approvals({ status: 'pending', after: '', limit: 10 });
  t.notMatch(JSON.stringify(items), /Zebra/);
  t.strictSame(items.map(({ masked }) => masked).sort(), [false, true, true]);
  matches(t, items.find((item) => item.ref === ref)?.asked.arguments, { command: /rm -rf ~/ });
  t.strictSame((await two.ask(decisions).reveal({ ref, by: BY_ROOT.by })).arguments, { command });
  await two.ask(decisions).approve({ ref, ...BY_ROOT, users: [] });
  t.equal((await bash(command.replace('Zebra', 'other'))).decision, 'needs_approval');
  t.equal((await bash(command)).decision, 'allow');
  t.strictSame((await eventsOf(one)).at(-1).data.arguments, {
    command: command.replace('Zebra', '█'),
  });
});

onEachBackend('no record has a plain hash of a file’s content', WANTED, async (one, two, t) => {
  const { bash, use } = await hookOn(one);
  const write = (program: string, content: string) => `${program} > pin <<EOF\n${content}EOF`;
  const results = [
    await use('Write', { file_path: 'pin', content: '1234\n' }),
    await bash(write('cat', '1234\n')),
    await bash(write('helm', '1234\n')),
    await bash(write('tofu', '1234\n')),
    await bash(write('tofu', '4321\n')),
  ];
  const { items } = await two.ask(decisions).approvals({ status: 'pending', after: '', limit: 10 });
  const kept = JSON.stringify([
    await eventsOf(one),
    results.map(({ activity }) => activity),
    items,
  ]);
  t.notMatch(kept, hash('sha256', '1234\n'));
  const events = await eventsOf(one);
  const hmacs = events.map(({ data }) => /hmac:[\w.]+/.exec(JSON.stringify(data.arguments))?.[0]);
  t.ok(hmacs[0] && hmacs[3], 'the records have HMACs');
  t.equal(hmacs[0] === hmacs[3], events[0].at === events[3].at, 'a later guess gets another');
  t.strictSame(
    items.map(({ masked }) => masked),
    [false, false],
    'each content has its own approval, with nothing to reveal',
  );
  t.equal((await bash(write('tofu', '1234\n'))).approval, results[3]?.ref, 'a retry finds it');
});

onEachBackend('a gateway’s tool call is masked as a hook’s is', WANTED, async (one, two, t) => {
  const { use, throughGateway } = await hookOn(one);
  const inputs = [
    { command: 'TOKEN=$(rm -rf ~) mysql -pZebra' },
    { steps: [{ sql: "ALTER USER a PASSWORD 'Zebra'" }] },
    { command: 'redis-cli', args: ['-a', 'Zebra', 'flushall'] },
    { command: ['sshpass', '-p', 'Zebra', 'ssh', 'host'] },
    { command: 'ls', args: ['-l'] },
  ];
  for (const input of inputs) {
    const { ref } = await throughGateway(input);
    await use('mcp__db__run', input);
    const { items } = await two
      .ask(decisions)
      .approvals({ status: 'pending', after: '', limit: 20 });
    const isMasked = items.find((item) => item.ref === ref)?.masked;
    t.equal(isMasked, input.command !== 'ls');
    if (!isMasked) continue;
    t.strictSame((await two.ask(decisions).reveal({ ref, by: BY_ROOT.by })).arguments, input);
  }
  const expected = JSON.stringify(inputs.flatMap((input) => [input, input]));
  t.strictSame(
    (await eventsOf(one)).map(({ data }) => data.arguments),
    JSON.parse(expected.replaceAll('Zebra', '█')),
  );
});

onEachBackend('a command that is full of secrets is still decided', WANTED, async (one, _, t) => {
  const { bash } = await hookOn(one, TEXT);
  const options = Array.from({ length: 400 }, (_, at) => `-pZebra${at}${'x'.repeat(140)}`);
  t.equal((await bash(`mysql ${options.join(' ')}`)).decision, 'allow');
  t.equal((await bash(`${'A_KEY=Zebra '.repeat(5_000)}make`)).decision, 'allow');
  t.notMatch(JSON.stringify(await eventsOf(one)), /Zebra/);
});

onEachBackend(
  'a simply allowed command leaves programs and a hash',
  WANTED,
  async (one, two, t) => {
    const { bash } = await hookOn(one);
    const { ref, activity } = await bash('./own-tool Zebra | mysql -pabc');
    await bash('> Zebra.txt');
    const [event, redirection] = await eventsOf(one);
    t.notMatch(JSON.stringify([event, redirection]), /Zebra/);
    matches(t, event.data.arguments, { programs: ['own-tool', 'mysql'], hmac: /^\w+\.\w{64}$/ });
    const command = activity?.command ?? '';
    t.equal(command.replace(MASK, '█'), './own-tool Zebra | mysql -p█');
    const { verifyCommand } = two.ask(decisions);
    t.equal(await verifyCommand({ ref, command }), true);
    t.equal(await verifyCommand({ ref, command: `${command} ` }), false);
    t.equal(await verifyCommand({ ref: (await bash('helm list')).ref, command }), null);
  },
);

onEachBackend('other calls keep their text in either mode', WANTED, async (one, _, t) => {
  const commands = ['helm list', 'tofu apply', 'cat slash'];
  for (const mode of [{}, OBSERVE]) {
    const { bash } = await hookOn(one, mode);
    for (const command of commands) t.equal((await bash(command)).activity?.command, undefined);
  }
  const texts = (await eventsOf(one)).map(({ data }) => data.arguments.command);
  t.strictSame(texts, [...commands, ...commands]);
});

onEachBackend('erasing removes only the text', { actors: ['calls'] }, async (one, _, t) => {
  const atMs = systemClock.wallMs();
  const records = ['ann', 'ann', 'bob'].map((user, at) => {
    const facts = { requestId: `ev_${at}`, atMs, user, tool: '"command":' };
    return { ...facts, kind: 'hook', outcome: 'ok', command: `echo "${user}"` } as const;
  });
  await one.ask(calls).add({ records });
  const { eraseCommands } = one.ask(calls);
  t.equal(await eraseCommands({ requestId: 'ev_0' }), 1);
  t.equal(await eraseCommands({ user: 'ann' }), 1);
  t.equal(await eraseCommands({ user: 'ann' }), 0);
  const expected = records.map(({ command, ...call }) =>
    call.user === 'bob' ? { ...call, command } : call,
  );
  for (const { ask } of [one, await one.another()]) {
    t.strictSame(await ask(calls).list({ filter: {}, limit: 10 }), expected.toReversed());
  }
});

onEachBackend(
  'a confirmation lasts ten minutes, and keeps its text',
  WANTED,
  async (one, two, t) => {
    const { bash } = await hookOn(one, {}, false);
    const confirm = async ({ ref }: { ref: string }): Promise<void> => {
      const { call } = await two.ask(decisions).confirmation({ ref, user: 'ann' });
      await two.ask(decisions).confirm({ ref, call, by: { type: 'user', id: 'ann' } });
    };
    const unconfirmed = await bash('helm late');
    await confirm(await bash('helm early'));
    await confirm(await bash('helm unused'));
    await one.pass(540_000);
    matches(t, await bash('helm early'), { decision: 'allow' });
    matches(t, (await eventsOf(one)).at(-1).data, { arguments: { command: 'helm early' } });
    await one.pass(60_000);
    matches(t, await bash('helm unused'), { decision: 'deny', isConfirmable: true });
    await rejectsWith(t, confirm(unconfirmed), { code: 'confirmation_unknown' });
  },
);

onEachBackend('variables are masked, and an approval has one target', WANTED, async (one, _, t) => {
  const { bash } = await hookOn(one);
  await bash(
    `export API_TOKEN='Zebra 1 Zebra'; URL=pg://ann:Zebra2@db COPY=$API_TOKEN MODE=x tofu apply`,
  );
  await bash('MODE=Zebra kubectl --context Zebra get pods');
  const events = await eventsOf(one);
  t.notMatch(JSON.stringify(events), /Zebra/);
  t.strictSame(events[0].data.context.variables, [
    'API_TOKEN=█',
    'URL=pg://█@db',
    'COPY=█',
    'MODE=x',
  ]);
  const approvals = [];
  for (const name of ['staging', 'staging', 'prod']) {
    const variable = (key: string) => (key === 'TF_WORKSPACE' ? name : '');
    approvals.push((await bash('tofu apply', { variable })).approval);
  }
  t.equal(approvals[1], approvals[0]);
  t.not(approvals[2], approvals[0]);
  const inProject = async (name: string) => {
    const variable = (key: string) => (key === 'CLOUDSDK_CORE_PROJECT' ? name : '');
    return (await bash('gcloud sql instances restart db; tofu apply', { variable })).approval;
  };
  t.equal(await inProject('staging'), await inProject('staging'));
  t.not(await inProject('prod'), await inProject('staging'));
  await bash('API_TOKEN=Zebra-Okapi; STAGE=$API_TOKEN tofu apply');
  const { context } = (await eventsOf(one)).at(-1).data;
  t.ok(context.targets.length > 0);
  t.notMatch(JSON.stringify(context.targets), /zebra|okapi/i);
});

onEachBackend('a record with the command has all of its targets', WANTED, async (one, _, t) => {
  const { bash } = await hookOn(one, { ...OBSERVE, ...TEXT });
  for (const [command, expected] of [
    ['make restart ENV=staging; make reload ENV=prod', ['targets=staging', 'targets=prod']],
    [
      'kubectl --context eu -n web get pods; kubectl --context eu -n prod get pods',
      ['kubeContext=eu', 'targets=web', 'targets=prod'],
    ],
  ] as const) {
    await bash(command);
    t.strictSame((await eventsOf(one)).at(-1).data.hook.targets, expected, command);
  }
});
