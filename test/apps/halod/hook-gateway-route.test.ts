/** The hook leaves an MCP call to the gateway only if the call goes there. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import t, { type Test } from 'tap';
import { bodyOf } from '#apps/halod/hook/event.js';
import type { CodingAgent } from '#coding-agents/names.js';

const ADDRESS = 'https://gateway.example/mcp/my-ops';
const HELPER = `halod token --audience ${ADDRESS} --header`;
const CLAUDE = { 'my-ops': { type: 'http', url: ADDRESS, headersHelper: HELPER } };
const CODEX = `[mcp_servers.my-ops]\nurl = "${ADDRESS}"\nhttp_headers_helper = "${HELPER}"\n`;
const LOCAL = { command: 'server' };

/** Returns who decides a call in `project/src`, in a home directory with these files. */
function homeWith(t: Test, client: CodingAgent, files: Record<string, string | object>) {
  const home = t.testdir();
  const cwd = join(home, 'project/src');
  mkdirSync(cwd, { recursive: true });
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(home, name)), { recursive: true });
    const text = typeof content === 'string' ? content : JSON.stringify(content);
    writeFileSync(join(home, name), text);
  }
  return async (tool_name: string, mcp_server?: object): Promise<string> => {
    const event = JSON.stringify({ session_id: 's', cwd, tool_name, tool_input: {}, mcp_server });
    const source = { client, home, environment: {}, gatewayServers: ['my-ops'] };
    return (await bodyOf(event, source)).actions.length === 0 ? 'gateway' : 'hook';
  };
}

t.test('Claude Code reports the name and source of the server', async (t) => {
  const mcpServers = { ...CLAUDE, my_ops: LOCAL, 'my-ops__x': LOCAL };
  const call = homeWith(t, 'claude-code', { '.claude.json': { mcpServers } });
  t.equal(await call('mcp__my-ops__drop', { name: 'my-ops', source: 'user' }), 'gateway');
  t.equal(await call('mcp__my-ops__drop', { name: 'my-ops', source: 'project' }), 'hook');
  t.equal(await call('mcp__my_ops__drop', { name: 'my_ops', source: 'user' }), 'hook');
  t.equal(await call('mcp__my-ops__x__drop', { name: 'my-ops__x', source: 'user' }), 'hook');
});

const CLAUDE_CASES: Record<string, [Record<string, object>, string]> = {
  'only the gateway': [{}, 'gateway'],
  'a project’s server': [{ 'project/.mcp.json': { mcpServers: { 'my-ops': LOCAL } } }, 'hook'],
  'a replaced entry': [{ '.claude.json': { mcpServers: { 'my-ops': LOCAL } } }, 'hook'],
};
for (const [name, [files, expected]] of Object.entries(CLAUDE_CASES)) {
  t.test(`Claude Code without that report, with ${name}`, async (t) => {
    const call = homeWith(t, 'claude-code', { '.claude.json': { mcpServers: CLAUDE }, ...files });
    t.equal(await call('mcp__my-ops__drop'), expected);
  });
}

const OWN = '.codex/config.toml';
const CODEX_CASES: Record<string, [Record<string, string>, string]> = {
  'only the gateway': [{}, 'gateway'],
  'a server of the same spelling': [{ [OWN]: `${CODEX}[mcp_servers.my_ops]\ncommand="x"` }, 'hook'],
  'a project’s server': [{ [`project/${OWN}`]: '[mcp_servers.my-ops]\ncommand="x"' }, 'hook'],
  'another URL': [{ [OWN]: CODEX.replace(ADDRESS, 'https://ops.example') }, 'hook'],
  'an unreadable file': [{ [`project/${OWN}`]: '[' }, 'hook'],
};
for (const [name, [files, expected]] of Object.entries(CODEX_CASES)) {
  t.test(`Codex with ${name}`, async (t) => {
    const call = homeWith(t, 'codex', { [OWN]: CODEX, ...files });
    t.equal(await call('mcp__my_ops__drop'), expected);
  });
}
