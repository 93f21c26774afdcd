/** `halod hook` against two replicas on PostgreSQL. Commands are only decided, never run. */
import { mkdirSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import t, { type Test } from 'tap';
import { systemClock } from '#runtime/time/clock.js';
import { GatewaySite, WITHIN_MS } from '../../fixtures/gateway/site.js';
import { STARTER } from '../../fixtures/hooks/starter.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { claimsOf, MANDATE_POLICY, signed } from '../../fixtures/mandates.js';
import { containing, matches } from '../../fixtures/match.js';
import { patientClock } from '../../fixtures/patience.js';
import { Child } from '../../fixtures/programs/child.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import { programPath } from '../../fixtures/programs/new-setup.js';
import { enrollmentToken, Machine, Network } from './fixtures/machine.js';

keepAlive(t);

const personal = ['claude-code', 'codex'].map((agent) => ({
  agent,
  scope: [],
  audiences: ['halo:gateway'],
  teams: ['staff'],
}));
const USERS = Array.from({ length: 24 }, (_, at) => `user-${at}`);
const MORE = `
@id("no-forced-tools") forbid (principal, action == Action::"tool:call", resource)
when { context.arguments has force && context.arguments.force };
@id("no-pastebin") forbid (principal, action, resource in Host::"*.pastebin.example");
@id("no-free-model") @message("Use mini instead.")
forbid (principal, action, resource == Model::"free");
@id("confirm-mini") @confirm permit (principal, action, resource == Model::"mini");`;
const site = await GatewaySite.start(
  t,
  {
    ...STARTER,
    'more.cedar': MORE,
    'workloads.yaml': JSON.stringify({ personal }),
    'teams.yaml': JSON.stringify({ teams: [{ name: 'staff', users: USERS }] }),
    'roles.yaml': 'approver: {users: [boss]}',
    'mandates.yaml': MANDATE_POLICY['mandates.yaml'],
  },
  2,
);
const { server } = site;
/** Polls and retries are quick, and no call times out. */
const clock = {
  ...systemClock,
  schedule: (run: () => void, ms: number) => systemClock.schedule(run, ms <= 2_000 ? 20 : 60_000),
};

async function laptop(t: Test, user = USERS.pop()!, replica = 0) {
  const network = await Network.start(t, site.servers[replica]!.url);
  const machine = new Machine(site.directory, network.url);
  await machine.enroll(await enrollmentToken(server, user));
  const cwd = join(dirname(machine.path), 'project');
  mkdirSync(cwd);
  const send = async (event: string | Buffer, args = ['claude-code', '--wait', '0s']) => {
    const { exitCode, out, err } = await machine.run(['hook', ...args], {
      clock,
      input: () => Readable.from([event]),
    });
    if (exitCode !== 0) return `exit ${exitCode}: ${err}`;
    if (out === '') return 'silent';
    const { systemMessage, hookSpecificOutput } = JSON.parse(out);
    if (hookSpecificOutput === undefined) return `message: ${systemMessage}`;
    const { permissionDecision, permissionDecisionReason } = hookSpecificOutput;
    return `${permissionDecision}: ${permissionDecisionReason}`;
  };
  const use = (tool_name: string, tool_input: object, args?: string[], more = {}) =>
    send(JSON.stringify({ session_id: `of-${user}`, cwd, tool_name, tool_input, ...more }), args);
  const bash = (command: string, args?: string[]) => use('Bash', { command }, args);
  return { user, id: machine.identity.id, machine, network, cwd, send, use, bash };
}

const refIn = (text: string): string => /ev_[\w-]+/.exec(text)?.[0] ?? text;
const settle = (ref: string, word = 'approve') =>
  server.admin('POST', `/api/v1/decisions/${ref}/${word}`, { reason: 'a test' });

async function pendingOf(user: string): Promise<any[]> {
  const { items } = (await server.admin('GET', '/api/v1/approvals')).json;
  return items.filter(({ caller }: any) => caller.user === user);
}

async function recordsOf(device: string, count: number, kind = 'decision.made'): Promise<any[]> {
  let found: any[] = [];
  const read = async () => {
    const { items } = (await server.admin('GET', `/api/v1/audit?kind=${kind}&limit=500`)).json;
    found = items.filter(({ data }: any) => (data.caller ?? data).device === device);
    return found.sort((one, other) => one.seq - other.seq).length >= count;
  };
  await eventually(read, WITHIN_MS, 'the audit records');
  return found.map(({ data }) => data);
}

async function setHooks(
  hooks: object,
  { machine }: { machine: Machine },
  expected = hooks,
): Promise<void> {
  writeFileSync(join(site.directory, 'agent-policy/halos.yaml'), JSON.stringify({ hooks }));
  const token = machine.identity.credential;
  const applies = async () => {
    const { json } = await server.call('GET', '/api/v1/hooks', { token });
    return Object.entries(expected).every(([key, value]) => json[key] === value);
  };
  await eventually(applies, WITHIN_MS, 'the new policy');
}

t.test('the strictest action decides, and the call has one audit record', async (t) => {
  const { id, user, cwd, bash } = await laptop(t);
  t.equal(await bash('git status | head -n 1 > out.txt'), 'silent');
  t.match(
    await bash('ls && cat ../.ssh/id_rsa'),
    /^deny: Halos denied file:read\. SSH keys .* protect-credentials, for File::".*id_rsa" \(dec/,
  );
  t.match(await bash('git push -f'), /^ask: .*A force push can discard/);
  t.match(await bash('git push -f', ['codex']), /^deny: .*this client cannot ask/);
  const records = await recordsOf(id, 4);
  matches(t, records, [
    {
      decision: 'allow',
      resource: { type: 'Program', id: 'git' },
      arguments: { programs: ['git', 'head'] },
    },
    { decision: 'deny', action: 'file:read', context: { directory: cwd, inside: false } },
    {
      decision: 'allow',
      reasons: ['confirm-force-push', 'confirm-rewrite-shared-branch'],
      hook: { tool: 'Bash', confirm: true },
    },
    { decision: 'deny', principal: { id: 'codex' }, caller: { user, teams: ['staff'] } },
  ]);
  t.equal(records.length, 4);
  const timeline = async () =>
    (await server.admin('GET', `/api/v1/calls?session=of-${user}`)).json.items;
  await eventually(async () => (await timeline()).length === 4, WITHIN_MS, 'the call records');
  matches(t, (await timeline()).reverse(), [
    { kind: 'hook', tool: 'Bash: git, head', outcome: 'ok', user, team: 'staff', device: id },
    {
      outcome: 'policy_denied',
      reason: containing('file:read: protect-credentials.'),
      decision: /^ev_/,
    },
    { outcome: 'confirmation_required' },
    { outcome: 'policy_denied', agent: 'codex' },
  ]);
});

t.test('file tools, patches, fetches and other tools become actions', async (t) => {
  const { id, cwd, use, bash } = await laptop(t);
  mkdirSync(join(cwd, '../.aws'));
  writeFileSync(join(cwd, '../.aws/credentials'), '');
  symlinkSync('../.aws/credentials', join(cwd, 'notes'));
  symlinkSync('../.claude/settings.json', join(cwd, 'dangling'));
  const patch =
    '*** Begin Patch\n*** Add File: a\n+x\n*** Update File: b\n*** Move to: .mcp.json\n';
  const cases: [Promise<string>, RegExp][] = [
    [use('Write', { file_path: join(cwd, 'new/file'), content: 'the-content' }), /^silent/],
    [use('Read', { file_path: `${cwd}/${'long\n/'.repeat(100)}` }), /^silent/],
    [use('Read', { file_path: join(cwd, 'notes') }), /protect-credentials/],
    [bash('wc notes'), /protect-credentials/],
    [bash('sort notes'), /protect-credentials/],
    [use('Edit', { file_path: join(cwd, 'dangling') }), /protect-agent-settings/],
    [use('Grep', { pattern: 'key', path: '..', glob: '.ssh/*' }), /protect-credentials/],
    [use('apply_patch', { command: patch }, ['codex']), /protect-agent-settings/],
    [use('WebFetch', { url: 'https://nodejs.example/api' }), /^silent/],
    [use('WebFetch', { url: 'http://A.Pastebin.example./' }), /Host::"a.pastebin.example:80"/],
    [use('TodoWrite', { todos: ['the-content'] }), /^silent/],
    [use('mcp__db__drop', { force: true }), /no-forced-tools, for Tool::"db\/drop"/],
    [use('mcp__my_ops__drop', { force: true }, ['codex', '--gateway-mcp', 'a,my-ops']), /^silent/],
  ];
  for (const [result, expected] of cases) matches(t, await result, expected);
  t.notMatch(JSON.stringify(await recordsOf(id, cases.length - 1)), 'the-content');
});

t.test('a kill of an MCP tool or server covers each client’s spelling', async (t) => {
  const { use } = await laptop(t);
  await site.kill(t, 'tool', 'prod-db%2Frepo.delete');
  await site.kill(t, 'mcp-server', 'old.crm');
  t.match(await use('mcp__prod-db__repo_delete', {}), /^deny: .*prod-db\/repo.delete/);
  t.match(await use('mcp__prod_db__repo_delete', {}, ['codex']), /^deny: .*killed/);
  t.match(await use('mcp__old_crm__read', {}, ['codex']), /^deny: .*killed/);
  t.equal(await use('mcp__prod_db__repo', {}, ['codex']), 'silent');
});

t.test('a hook waits for its approver, and the approval is used once', async (t) => {
  const { user, bash } = await laptop(t, undefined, 1);
  const command = 'terraform apply && kubectl delete pod web';
  const waiting = bash(command, ['claude-code']);
  await eventually(async () => (await pendingOf(user)).length > 0, WITHIN_MS, 'the approval');
  const [{ ref, arguments: shown, reasons }, ...more] = await pendingOf(user);
  t.strictSame(
    [shown, reasons, more],
    [{ command }, ['approve-terraform', 'approve-kubectl-delete'], []],
  );
  await settle(ref);
  t.equal(await waiting, 'silent');

  const again = await bash(command);
  t.match(again, /^deny: .*needs approval ev_.*repeat the identical call/);
  await settle(refIn(again));
  const results = await Promise.all(Array.from({ length: 6 }, () => bash(command)));
  t.equal(results.filter((one) => one === 'silent').length, 1, 'of concurrent calls, one passes');
  await settle(refIn(results.find((one) => one !== 'silent')!), 'deny');
  t.match(await bash(command), /^deny: .*An approver denied it/);
});

t.test('an approval is bound to the user, directory and command, not to free text', async (t) => {
  const own = await laptop(t);
  const other = await laptop(t);
  const command = 'terraform apply; git push -f';
  await settle(refIn(await own.use('Bash', { command, description: 'Deploy' })));
  t.match(await other.use('Bash', { command }, undefined, { cwd: own.cwd }), /needs approval/);
  t.match(await own.use('Bash', { command }, undefined, { cwd: other.cwd }), /needs approval/);
  t.match(await own.bash(`${command}; ls`), /needs approval/);
  const repeated = await own.use('Bash', { command, description: 'Again' }, undefined, {
    session_id: 'new',
  });
  t.match(repeated, /^ask: /, 'it does not replace the confirmation');
});

t.test('a mandate is matched automatically, if it covers all that needs approval', async (t) => {
  const own = await laptop(t);
  const other = await laptop(t);
  const chain = (await server.admin('GET', '/api/v1/audit?limit=1')).json.items[0].hash;
  const scope = {
    sub: 'Agent::claude-code',
    actions: ['shell:run'],
    resources: ['Program::terraform'],
  };
  const jws = await signed(claimsOf(chain, { ...scope, user: own.user, uses: 2 }));
  matches(t, await server.admin('POST', '/api/v1/mandates', { jws }), { status: 201 });
  t.match(await other.bash('terraform apply'), /needs approval/);
  t.match(await own.bash('terraform apply && kubectl delete pod web'), /needs approval/);
  const results = await Promise.all([1, 2, 3, 4].map((n) => own.bash(`terraform apply plan-${n}`)));
  t.equal(results.filter((one) => one === 'silent').length, 2);
});

t.test('two attempts of a call use one approval, or one use of a mandate', async (t) => {
  const { id, user, network, bash } = await laptop(t);
  /** The first attempt's response is lost. The second attempt reaches the other replica. */
  const inTwoAttempts = async (command: string): Promise<string> => {
    let responses = 0;
    network.target = () => site.servers[responses % 2]!.url;
    network.fails = (step) => step === 'response /calls' && ++responses === 1;
    const result = await bash(command);
    t.equal(responses, 2);
    return result;
  };
  const denial = await inTwoAttempts('terraform apply');
  t.equal((await pendingOf(user)).length, 1);
  await settle(refIn(denial));
  t.equal(await inTwoAttempts('terraform apply'), 'silent');
  t.match(await inTwoAttempts('terraform apply'), /needs approval/, 'the approval is used up');

  const chain = (await server.admin('GET', '/api/v1/audit?limit=1')).json.items[0].hash;
  const scope = { sub: 'Agent::claude-code', actions: ['shell:run'], user, uses: 2 };
  const jws = await signed(claimsOf(chain, { ...scope, resources: ['Program::terraform'] }));
  await server.admin('POST', '/api/v1/mandates', { jws });
  t.equal(await inTwoAttempts('terraform apply plan-1'), 'silent');
  t.equal(await inTwoAttempts('terraform apply plan-2'), 'silent', 'also with the last use');
  t.match(await inTwoAttempts('terraform apply plan-3'), /needs approval/);
  t.equal((await recordsOf(id, 6)).length, 6, 'each call has one record');
});

t.test('the agent needs a personal entry for the user', async (t) => {
  t.match(await (await laptop(t, 'guest')).bash('ls'), /^deny: .*no personal entry/);
});

t.test('a malformed or oversized event is blocked in enforce mode', async (t) => {
  const { machine, send, use } = await laptop(t);
  const cases: [Promise<string>, RegExp][] = [
    [send(''), /not a JSON object/],
    [send('{"tool_name": "Bash"'), /not a JSON object/],
    [send('{"tool_name": "Bash"}'), /has no session_id/],
    [send(Buffer.alloc(17 << 20, ' ')), /larger than 16 MiB/],
    [use('Bash', { command: 7 }), /tool_input.command must be text/],
    [use('Bash', { command: 'ls' }, undefined, { cwd: 'here' }), /not an absolute path/],
    [use('mcp__a__b', { text: 'x'.repeat(2 << 20) }), /larger than 1 MiB/],
    [use('WebFetch', { url: 'file:///etc/passwd' }), /no valid host/],
    [send('{}', ['cursor']), /claude-code/],
  ];
  for (const [result, expected] of cases)
    t.match(await result, new RegExp(`^exit 2: .*${expected.source}`));
  const silent = await machine.run(['hook', 'codex'], { input: () => new PassThrough() });
  matches(t, silent, { exitCode: 2, err: /no event arrived/ });
});

t.test('the same rules decide the events of Cursor', async (t) => {
  const { send, cwd, user, bash } = await laptop(t);
  const use = (tool_name: string, tool_input: unknown) => {
    const event = { conversation_id: 'c', cursor_version: '1', workspace_roots: [cwd], cwd: '' };
    return send(`\ufeff${JSON.stringify({ ...event, tool_name, tool_input })}`);
  };
  t.equal(await use('Shell', { command: 'ls', cwd: '' }), 'silent');
  t.equal(await use('Delete', { path: 'it’s old.txt' }), 'silent');
  t.match(await use('Shell', { command: 'git push -f' }), /^deny: .*this client cannot ask/);
  const credentials = /^deny: .*protect-credentials/;
  matches(
    t,
    await use('Shell', { command: 'cat id_rsa', working_directory: '../.ssh' }),
    credentials,
  );
  matches(t, await use('Read', { path: '../.ssh/id_rsa' }), credentials);
  matches(t, await use('Delete', { path: '../.ssh/id_rsa' }), credentials);
  t.match(await use('MCP:drop', '{"force": true}'), /^deny: .*no-forced-tools/);

  await bash('ls');
  let calls: any[] = [];
  await eventually(async () => {
    calls = (await server.admin('GET', `/api/v1/calls?user=${user}`)).json.items;
    return calls.length === 8;
  }, WITHIN_MS);
  t.strictSame(
    calls.map(({ session, client, agent }) => [session, client, agent]).sort(),
    [...Array(7).fill(['c', 'cursor/1', 'claude-code']), [`of-${user}`, undefined, 'claude-code']],
    'Activity names Cursor, and keeps the principal',
  );
  await site.kill(t, 'agent', 'claude-code');
  t.match(await use('Shell', { command: 'ls' }), /^deny: .*killed/);
});

t.test('observe mode blocks an unknown client only for a kill', async (t) => {
  const own = await laptop(t);
  await setHooks({ mode: 'observe' }, own);
  const unknown = () => own.send('{"toolName": "bash", "toolArgs": "ls"}');
  t.equal(await unknown(), 'silent');
  await t.test('while the agent is killed', async (t) => {
    await site.kill(t, 'agent', 'claude-code');
    t.match(await unknown(), /^deny: .*killed/);
  });
  await setHooks({ mode: 'enforce' }, own);
  t.match(await unknown(), /^exit 2: .*has no tool_name/);
});

t.test('Codex gets a denial as exit code 2, which a shell’s greeting cannot hide', async (t) => {
  const { use } = await laptop(t);
  const run = (command: string, client = 'codex') =>
    use('Bash', { command }, [client, '--wait', '0s'], { turn_id: 'a' });
  t.match(await run('cat ~/.netrc'), /^exit 2: Halos denied file:read/);
  t.match(await run('git push -f'), /^exit 2: .*console\/confirm/);
  t.equal(await run('ls'), 'silent');
  t.match(await run('git push -f', 'claude-code'), /^ask: /);
});

t.test('the program caches its code, and blocks the call however it fails', async (t) => {
  const { machine, network, cwd } = await laptop(t);
  const run = async (command: string, ...more: string[]) => {
    const args = [programPath('halod'), 'hook', 'codex', '--state-dir', machine.path, ...more];
    const event = { session_id: 's', cwd, tool_name: 'Bash', tool_input: { command } };
    const options = { env: { HOME: cwd }, input: JSON.stringify(event) };
    return new Child(process.execPath, args, options).ended();
  };
  const cache = join(machine.path, 'hook-code');
  t.strictSame(await run('ls'), { code: 0, out: '', err: '' });
  const { ino } = statSync(cache);
  matches(t, await run('cat ~/.netrc'), { code: 0, out: /"deny"/ });
  t.equal(statSync(cache).ino, ino, 'the cache is used');
  writeFileSync(cache, 'of another version');
  matches(t, await run('terraform apply', '--wait', '1s'), { code: 0, out: /still pending/ });
  t.ok(statSync(cache).size > 10_000, 'or else replaced');
  matches(t, await run('ls', '--wait', 'soon'), { code: 2, err: /--wait/ });
  matches(t, await run('ls', '--unknown'), { code: 2, err: /unknown option/ });
  network.canned = () => ({ status: 503, body: '', headers: { 'retry-after': '60' } });
  matches(t, await run('ls'), { code: 2, err: /Halos blocked this call/ });
});

t.test('a gateway shows @message, and denies what needs a confirmation', async (t) => {
  const gateway = await site.gateway(t);
  const token = await agentToken((await laptop(t)).machine);
  t.match(
    (await gateway.call(token, { body: { model: 'free' } })).text,
    /no-free-model.* Use mini instead\./,
  );
  const { text } = await gateway.call(token, { body: { model: 'mini' } });
  t.match(text, /confirmation_required, confirm-mini/);
});

async function agentToken(machine: Machine): Promise<string> {
  return (await machine.halod('token', '--agent', 'claude-code')).out.trim();
}

t.test('a session that runs tools without its hook flags the device once', async (t) => {
  const gateway = await site.gateway(t);
  const hooked = await laptop(t);
  const bare = await laptop(t, undefined, 1);
  const turn = (id: number) => [
    { role: 'assistant', content: [{ type: 'tool_use', id: `t${id}`, name: 'Bash', input: {} }] },
    { role: 'user', content: [{ type: 'tool_result', tool_use_id: `t${id}`, content: 'ok' }] },
  ];
  const flagged = async () => {
    const { problems } = (await server.admin('GET', '/api/v1/overview')).json;
    return problems
      .filter(({ code }: any) => code === 'hook_missing')
      .map(({ subject }: any) => subject.id);
  };
  for (const one of [hooked, bare]) {
    const token = await agentToken(one.machine);
    const headers = { 'x-claude-code-session-id': `of-${one.user}` };
    for (let turns = 1; turns <= 7; turns += 1) {
      if (one === hooked) await one.bash('ls');
      const messages = Array.from({ length: turns }, (_, id) => turn(id)).flat();
      const body = { model: 'claude', max_tokens: 10, messages };
      t.equal((await gateway.call(token, { path: '/v1/messages', headers, body })).status, 200);
    }
  }
  await eventually(async () => (await flagged()).length > 0, WITHIN_MS, 'the flag');
  t.strictSame(await flagged(), [bare.id]);
  await bare.bash('ls');
  await eventually(async () => (await flagged()).length === 0, WITHIN_MS, 'the flag to clear');
  await recordsOf(bare.id, 1);
  const session = `of-${bare.user}`;
  t.strictSame(await recordsOf(bare.id, 1, 'hook.missing'), [
    { device: bare.id, user: bare.user, agent: 'claude-code', session },
  ]);
});

t.test('an outage blocks calls, unless the operator allows them', async (t) => {
  const own = await laptop(t);
  const { user, id, network, bash } = own;
  const setDown = (isDown: boolean): void => {
    network.fails = () => isDown;
  };
  t.equal(await bash('ls'), 'silent');
  setDown(true);
  t.match(await bash('ls'), /^exit 2: Halos blocked this call.*cannot reach/);
  setDown(false);
  await setHooks({ onOutage: 'allow' }, own);
  await bash('ls');
  setDown(true);
  t.match(await bash('ls'), /^message: Halos is unavailable, so tool calls run unchecked/);
  t.equal(await bash('ls'), 'silent');

  setDown(false);
  network.fails = async (step) => step === 'request /calls' && (await pendingOf(user)).length > 0;
  network.canned = (path) => (path.startsWith('/ev_') ? { status: 200, body: '{}' } : undefined);
  t.match(
    await bash('terraform apply', ['codex']),
    /^exit 2/,
    'but not a call that needs approval',
  );

  setDown(false);
  network.canned = (path) =>
    path === '/calls' ? { status: 200, body: '{"ok": true}' } : undefined;
  t.match(await bash('ls'), /^exit 2: .*no decision/);
  network.canned = () => undefined;
  await site.kill(t, 'device', id);
  t.match(await bash('ls'), /^exit 2: .*device_killed/);
  setDown(true);
  t.match(await bash('ls'), /^exit 2/, 'nor a device that knows that it is killed');
});

t.test('with onOutage: auto, an outage blocks calls only in enforce mode', async (t) => {
  const own = await laptop(t);
  const duringOutage = async (mode: string): Promise<string> => {
    await setHooks({ mode, onOutage: 'auto' }, own, { mode });
    await own.bash('ls');
    own.network.fails = () => true;
    const result = await own.bash('ls');
    own.network.fails = () => false;
    return result;
  };
  t.equal(await duringOutage('observe'), 'silent');
  t.match(await duringOutage('enforce'), /^exit 2: .*Halos is unavailable.*halod status/);
});

t.test('a coding agent’s last model token bridges an outage, but not a kill', async (t) => {
  const { machine, network, id } = await laptop(t);
  const args = ['token', '--agent', 'codex', '--audience', 'halo:gateway'];
  const token = (isDown: boolean) => {
    network.fails = () => isDown;
    // The quick clock would end the one attempt before the server responds.
    return machine.run(args, { clock: isDown ? clock : patientClock() });
  };
  matches(t, await token(true), { exitCode: 1, err: /Halos is unavailable/ });
  const { out } = await token(false);
  t.match(out, /^eyJ/);
  matches(t, await token(true), { exitCode: 0, out });
  await site.kill(t, 'device', id);
  matches(t, await token(false), { exitCode: 1, err: /Halos denied codex: .*device_killed/ });
  matches(t, await token(true), { exitCode: 1, out: '' });
});

t.test('observe mode records results, and enforces only kills and revocations', async (t) => {
  const own = await laptop(t);
  const { user, id, bash } = own;
  await setHooks({ mode: 'observe' }, own);
  for (const command of ['ls', 'git push -f', 'terraform apply', 'cat ../.ssh/id_rsa']) {
    t.equal(await bash(command), 'silent');
  }
  const observed = (await recordsOf(id, 4)).map(
    ({ decision, hook }) => `${decision} ${hook.observed}`,
  );
  t.strictSame(observed, ['allow allow', 'allow confirm', 'allow needs_approval', 'allow deny']);
  t.strictSame(await pendingOf(user), []);
  await site.kill(t, 'program', 'helm');
  t.match(await bash('cat ../.ssh/id_rsa; helm list'), /^deny: .*killed:program\/helm/);
  await site.kill(t, 'agent', 'codex');
  t.match(await bash('ls', ['codex']), /^deny: .*killed:agent\/codex/);
  await server.admin('POST', `/api/v1/devices/${id}/revoke`, { reason: 'a test' });
  t.match(await bash('ls'), /^exit 2: .*device_revoked/);
});

t.test('an API key cannot make hook calls', async (t) => {
  const created = await server.admin('POST', '/api/v1/api-keys', { user: 'script', name: 'ci' });
  if (created.status !== 201) throw new Error(`No API key: ${created.status} ${created.text}`);
  const token = created.json.key;
  const body = {
    agent: 'codex',
    session: 's',
    tool: 'T',
    directory: '/',
    project: '/',
    arguments: {},
    actions: [],
  };
  t.equal((await server.call('POST', '/api/v1/hooks/calls', { token, body })).status, 401);
});
