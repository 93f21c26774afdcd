/**
 * The real Claude Code and Codex after `halo init`, `halo up` and `halod setup`, on the default
 * ports. The file runs itself in a network namespace that has only loopback. `CLAUDE_CODE_PROGRAM`
 * and `CODEX_PROGRAM` name the programs; `npm run test:long` installs them.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import t, { type Test } from 'tap';
import { TestMcpServer } from '../../fixtures/gateway/mcp-server.js';
import { TEXT } from '../../fixtures/gateway/replies.js';
import { WITHIN_MS } from '../../fixtures/gateway/site.js';
import type { ProviderCall } from '../../fixtures/gateway/stand-in.js';
import { respondWithTool, type ToolCall, toolResults } from '../../fixtures/gateway/tool-loop.js';
import { requireInstalled, requirePrograms } from '../../fixtures/installed.js';
import { containing, matches } from '../../fixtures/match.js';
import { runSync } from '../../fixtures/programs/child.js';
import { eventually, pause } from '../../fixtures/programs/halo-server.js';
import { NewSetup } from '../../fixtures/programs/new-setup.js';

const COMMAND = 'echo $((6 * 7))-from-the-shell';
const CODEX_OFFLINE = `check_for_update_on_startup = false
analytics.enabled = false
feedback.enabled = false

[features]
plugins = false
remote_plugin = false
plugin_sharing = false
apps = false
`;

interface Agent {
  readonly provider: string;
  readonly program: string | undefined;
  readonly args: readonly string[];
  readonly environment: object;
  readonly shell: ToolCall;
  readonly echo: ToolCall;
}

const AGENTS: Record<string, Agent> = {
  'claude-code': {
    provider: 'anthropic',
    program: process.env['CLAUDE_CODE_PROGRAM'],
    args: ['--print', 'Do it.', '--allowedTools', 'Bash', 'mcp__docs__echo'],
    environment: { CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1', DISABLE_AUTOUPDATER: '1' },
    shell: { name: 'Bash', input: { command: COMMAND } },
    echo: { name: 'mcp__docs__echo', input: {} },
  },
  codex: {
    provider: 'openai',
    program: process.env['CODEX_PROGRAM'],
    args: ['exec', '--skip-git-repo-check', '--dangerously-bypass-approvals-and-sandbox', 'Do it.'],
    environment: {},
    shell: { name: 'exec_command', input: { cmd: COMMAND } },
    echo: { namespace: 'mcp__docs', name: 'echo', input: {} },
  },
};

async function testAgent(t: Test, name: string, agent: Agent): Promise<void> {
  const setup = await NewSetup.init(t, [agent.provider]);
  const { provider } = setup;
  mkdirSync(join(setup.home, '.codex'));
  writeFileSync(join(setup.home, '.codex/config.toml'), CODEX_OFFLINE);
  await setup.up([]);
  await setup.must('halod', 'setup', name);
  const run = async (tool: ToolCall, before?: (call: ProviderCall) => Promise<void>) => {
    provider.onCall = async (call) => {
      await before?.(call);
      respondWithTool(call, tool);
    };
    const { code, out, err } = await setup.spawn(
      agent.program ?? '',
      agent.args,
      agent.environment,
    );
    return { code, output: out + err };
  };
  matches(t, await run(agent.shell), { code: 0, output: containing(TEXT) });
  matches(t, toolResults(provider.last), /42-from-the-shell/);
  t.ok((await setup.spent('ann')) > 0, `${provider.last.json.model} is charged to the user`);

  const tools = await new TestMcpServer().listen();
  t.teardown(() => tools.close());
  setup.edit('halos/policy/workloads.yaml', (text) =>
    text.replaceAll('# - http', '- http').replaceAll('ttl: 1h', 'ttl: 10s'),
  );
  setup.edit('halos/gateway.yaml', (text) =>
    text.replace(/# (publicUrl|mcp):/g, '$1:').replace('https://docs.example.com/mcp', tools.url),
  );
  const hasServer = async () => /MCP servers: docs/.test(await setup.must('halod', 'setup', name));
  await eventually(hasServer, WITHIN_MS, 'the MCP server');
  // Codex starts its turn without an optional server that is slow to connect.
  setup.edit('.codex/config.toml', (text) =>
    text.replace('[mcp_servers.docs]', '$&\nrequired = true'),
  );
  // Every token that the client has by then expires, so it must run both helpers again.
  const outlastTokens = async (call: ProviderCall): Promise<void> => {
    if (toolResults(call) === '') await pause(11_000);
  };
  matches(t, await run(agent.echo, outlastTokens), { code: 0, output: containing(TEXT) });
  t.strictSame(tools.called, ['echo'], toolResults(provider.last).slice(-400));

  const arriving = provider.next();
  const running = run(agent.shell);
  const upstream = await arriving;
  upstream.send(upstream.events.slice(0, 4).join(''));
  await setup.must('halo', 'kill', 'agent', name, '--reason', 'A test.', '--wait');
  const calls = provider.calls.length;
  matches(t, await running, { code: 1, output: /kill/i });
  t.equal(provider.calls.length, calls, 'nothing more reaches the provider');
}

async function testRestrictedTeam(t: Test, name: string, agent: Agent): Promise<void> {
  const setup = await NewSetup.init(t, [agent.provider]);
  mkdirSync(join(setup.home, '.codex'));
  writeFileSync(join(setup.home, '.codex/config.toml'), CODEX_OFFLINE);
  const team = '{name: engineering, users: [ann], models: [claude-sonnet-*, gpt-5*]}';
  setup.edit('halos/policy/teams.yaml', () => `teams: [${team}]`);
  await setup.up([]);
  await setup.must('halod', 'setup', name);
  const args = name === 'codex' ? ['exec', '--skip-git-repo-check', 'Hi.'] : ['--print', 'Hi.'];
  const { code, out, err } = await setup.spawn(agent.program ?? '', args, agent.environment);
  matches(t, { code, output: out + err }, { code: 0, output: containing(TEXT) });
  const { model } = setup.provider.last.json;
  matches(t, model, /^(claude-sonnet|gpt-5)/, `the first prompt used ${model}`);
}

if (Object.keys(networkInterfaces()).join() === 'lo' && process.argv[2] === 'isolated') {
  for (const [name, agent] of Object.entries(AGENTS)) {
    await t.test(`${name} completes a tool loop, is charged, and is killed`, (t) =>
      testAgent(t, name, agent),
    );
    await t.test(`${name} starts on a model of a restricted team`, (t) =>
      testRestrictedTeam(t, name, agent),
    );
  }
} else if (
  requirePrograms(t, 'unshare', 'ip') &&
  requireInstalled(
    t,
    'Claude Code and Codex',
    Object.values(AGENTS).every(({ program }) => program),
  )
) {
  const script = 'ip link set lo up && exec "$0" "$1" isolated';
  const namespace = process.getuid?.() === 0 ? ['--net'] : ['--net', '--map-root-user'];
  const args = [...namespace, 'sh', '-c', script, process.execPath, fileURLToPath(import.meta.url)];
  const { code, out, err } = runSync('unshare', args);
  t.test('both agents pass in a network namespace', async (t) => {
    t.comment(out + err);
    t.equal(code, 0);
  });
}
