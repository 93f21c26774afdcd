/**
 * The real Claude Code and Codex, with a database's MCP server behind the gateway. The file runs
 * itself in a network namespace that has only loopback. The MCP server only records its calls.
 */
import { copyFileSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import t, { type Test } from 'tap';
import {
  CLAUDE_CODE,
  type Client,
  CODEX,
  CODEX_OFFLINE,
  OFFLINE,
} from '../../coding-agents/fixtures/real-clients.js';
import { TestMcpServer } from '../../fixtures/gateway/mcp-server.js';
import { WITHIN_MS } from '../../fixtures/gateway/site.js';
import { ScriptedModel, type Step } from '../../fixtures/hooks/scripted-model.js';
import { requireInstalled, requirePrograms } from '../../fixtures/installed.js';
import { matches } from '../../fixtures/match.js';
import { freePort } from '../../fixtures/postgres/server.js';
import { runSync } from '../../fixtures/programs/child.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import { NewSetup, programPath } from '../../fixtures/programs/new-setup.js';

const CLIENTS: Record<string, Client> = { 'claude-code': CLAUDE_CODE, codex: CODEX };
const ON_DB = 'principal, action == Action::"tool:call", resource in Mcp_Server::"my-ops"';
const RULES = `
@id("never-drop") @message("Tables stay.")
forbid (${ON_DB}) when { context has sql && context.sql.contains("drop") };
@id("approve-deletes") @approval("required")
permit (${ON_DB}) when { context has sql && context.sql.contains("delete") };
`;
const NO_USE = `@id("no-database") @message("Not this server.")
forbid (principal, action == Action::"mcp:use", resource == Mcp_Server::"my-ops");`;
/** Otherwise Codex starts before it has the server's tools, and asks the user about each call. */
const CODEX_OPTIONS = ['required=true', 'default_tools_approval_mode="approve"'].map(
  (setting) => `--config=mcp_servers.my-ops.${setting}`,
);

function statement(client: Client, sql: string): Step {
  if (client === CLAUDE_CODE) return { name: 'mcp__my-ops__echo', input: { sql } };
  return { name: 'exec', input: `text(await tools.mcp__my_ops__echo(${JSON.stringify({ sql })}))` };
}

async function testClient(t: Test, name: string, client: Client): Promise<void> {
  const database = await new TestMcpServer().listen();
  t.teardown(() => database.close());
  const setup = await NewSetup.init(t, [client.provider]);
  const { home, environment } = setup;
  for (const folder of ['.codex', 'bin']) mkdirSync(join(home, folder));
  writeFileSync(join(home, '.codex/config.toml'), CODEX_OFFLINE);
  symlinkSync(CODEX.program!, join(home, 'bin/codex'));
  environment['PATH'] = `${join(home, 'bin')}:${environment['PATH']}`;
  const host = `127.0.0.1:${await freePort()}`;
  const mcp = JSON.stringify([{ name: 'my-ops', url: database.url }]);
  setup.edit('halos/gateway.yaml', (text) => `${text}publicUrl: http://${host}\nmcp: ${mcp}\n`);
  setup.edit('halos/policy/workloads.yaml', (text) =>
    text.replaceAll(/# - \S+\/docs/g, `- http://${host}/mcp/my-ops`),
  );
  setup.edit('halos/policy/halos.yaml', (text) => text.replace('mode: observe', 'mode: enforce'));
  writeFileSync(join(home, 'halos/policy/own.cedar'), RULES);
  await setup.up(['--listen', '127.0.0.1:0', '--gateway-listen', host]);
  copyFileSync(programPath('halod'), join(home, 'halod.js'));
  const { out } = await setup.spawn(process.execPath, ['halod.js', 'setup', name]);
  matches(t, out, /MCP servers: my-ops/);
  const model = new ScriptedModel(setup.provider);
  const run = async (steps: readonly Step[]): Promise<string[]> => {
    const task = model.task(steps);
    const args = [...client.args(task.prompt, false), ...(client === CODEX ? CODEX_OPTIONS : [])];
    const ended = await setup.spawn(client.program!, args, OFFLINE);
    t.equal(ended.code, 0, ended.code === 0 ? 'the client completes' : ended.out + ended.err);
    return task.results;
  };

  const statements = ['SELECT 1', 'DROP TABLE users', 'DELETE FROM users', 'DELETE FROM orders'];
  const running = run(statements.map((sql) => statement(client, sql)));
  const pending = async () => (await setup.admin('GET', '/approvals')).items;
  const untilHeld = async (): Promise<string> => {
    await eventually(async () => (await pending()).length > 0, 3 * WITHIN_MS, 'the approval');
    return (await pending())[0].ref;
  };
  const approve = (ref: string) => setup.must('halo', 'approve', ref, '--reason', 'A test.');
  const first = await untilHeld();
  t.equal(database.called.length, 1, 'only the query has run');
  await approve(first);
  const second = await untilHeld();
  t.equal(database.called.length, 2, 'one approval lets the statement run');

  // The client has its list of tools by now, so only the call's own decision can stop it.
  const digestOf = async () => (await setup.admin('GET', '/policy')).digest;
  const before = await digestOf();
  setup.edit('halos/policy/own.cedar', (text) => text + NO_USE);
  await eventually(async () => (await digestOf()) !== before, WITHIN_MS, 'the policy');
  await approve(second);
  matches(t, await running, [/SELECT 1/, /Tables stay/, /DELETE FROM users/, /Not this server/]);
  t.equal(database.called.length, 2);
}

const isInstalled = Object.values(CLIENTS).every(({ program }) => program);
if (Object.keys(networkInterfaces()).join() === 'lo' && process.argv[2] === 'isolated') {
  for (const [name, client] of Object.entries(CLIENTS)) {
    await t.test(name, (t) => testClient(t, name, client));
  }
} else if (
  requirePrograms(t, 'unshare', 'ip') &&
  requireInstalled(t, 'Claude Code and Codex', isInstalled)
) {
  const script = 'ip link set lo up && exec "$0" "$1" isolated';
  const namespace = process.getuid?.() === 0 ? ['--net'] : ['--net', '--map-root-user'];
  const args = [...namespace, 'sh', '-c', script, process.execPath, fileURLToPath(import.meta.url)];
  const { code, out, err } = runSync('unshare', args);
  t.test('both clients pass in a network namespace', async (t) => {
    t.comment(out + err);
    t.equal(code, 0);
  });
}
