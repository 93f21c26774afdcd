/** The tools of Copilot CLI and OpenCode that the recorded events do not cover. */
import { join } from 'node:path';
import t from 'tap';
import { bodyOf } from '#apps/halod/hook/event.js';
import { mcpNames } from '#coding-agents/hooks/mcp-names.js';
import type { CodingAgent } from '#coding-agents/names.js';

const PATCH = '*** Begin Patch\n*** Delete File: a\n*** End Patch';

async function actionsOf(client: CodingAgent, event: object, home = '/Users/ann') {
  const source = { client, home, environment: {}, gatewayServers: [] };
  const { actions } = await bodyOf(JSON.stringify(event), source);
  return actions.map(({ action, resource }) => `${action} ${resource}`);
}

t.test('Copilot CLI’s tools become actions', async (t) => {
  const cases: [string, unknown, string[]][] = [
    ['bash', '{"command":"make"}', ['shell:run make']],
    ['powershell', { command: 'Get-Content a' }, ['shell:run cat', 'file:read /shop/a']],
    ['write_bash', { shellId: '1', input: 'make' }, ['shell:run make']],
    ['edit', { path: 'a', old_str: '', new_str: '' }, ['file:write /shop/a']],
    ['str_replace_editor', { command: 'view', path: 'a' }, ['file:read /shop/a']],
    ['str_replace_editor', { command: 'insert', path: 'a' }, ['file:write /shop/a']],
    ['apply_patch', PATCH, ['file:write /shop/a']],
    ['rg', { pattern: 'x', paths: 'a' }, ['file:read /shop/a']],
    ['grep', { pattern: 'x', paths: ['a', '/b'] }, ['file:read /shop/a', 'file:read /b']],
    ['web_fetch', { url: 'https://example.com/a' }, ['egress example.com:443']],
    ['github-mcp-server-get_me', {}, ['tool:call github-mcp-server/get_me']],
    ['a-b-c', {}, ['tool:call a/b-c', 'tool:call a-b/c']],
    ['task', {}, ['tool:call copilot/task']],
  ];
  for (const [toolName, toolArgs, expected] of cases) {
    const event = { sessionId: 's', cwd: '/shop', toolName, toolArgs };
    t.strictSame(await actionsOf('copilot', event), expected, toolName);
  }
});

t.test('OpenCode’s tools become actions', async (t) => {
  const cases: [string, unknown, string[]][] = [
    ['bash', { command: 'cat a', workdir: '/web' }, ['shell:run cat', 'file:read /web/a']],
    ['edit', { filePath: 'a' }, ['file:write /shop/a']],
    ['lsp', { operation: 'hover', filePath: 'a' }, ['file:read /shop/a']],
    ['apply_patch', { patchText: PATCH }, ['file:write /shop/a']],
    ['grep', { pattern: 'x', include: '.env' }, ['file:read /shop', 'file:read /shop/.env']],
    ['webfetch', { url: 'https://example.com/a' }, ['egress example.com:443']],
    ['my_ops_deploy', {}, ['tool:call my.ops/deploy', 'tool:call my/ops_deploy']],
    ['plan_exit', {}, ['tool:call opencode/plan_exit']],
  ];
  for (const [tool, args, expected] of cases) {
    const event = { sessionID: 's', directory: '/shop', tool, args, servers: ['my', 'my.ops'] };
    t.strictSame(await actionsOf('opencode', event), expected, tool);
  }
});

t.test('the files that OpenCode attaches to a sub-agent’s prompt are reads', async (t) => {
  const home = t.testdir({ '.aws': { key: '' }, shop: { '.env': '', 'a.ts': '', web: {} } });
  const worktree = join(home, 'shop');
  const cases: [string, string[]][] = [
    ['Summarize @~/.aws/key', ['.aws/key']],
    ['Compare @.env, @a.ts and @a.ts.', ['shop/.env', 'shop/a.ts']],
    ['List @../.aws', ['.aws']],
    ['Have @explore add @types/node, and mail ann@a.ts about `@.env` @ noon', []],
  ];
  for (const [prompt, files] of cases) {
    const event = { sessionID: 's', directory: join(worktree, 'web'), worktree, servers: [] };
    t.strictSame(
      await actionsOf('opencode', { ...event, tool: 'task', args: { prompt } }, home),
      ['tool:call opencode/task', ...files.map((file) => `file:read ${join(home, file)}`)],
      prompt,
    );
  }
});

t.test('their tools’ names mean nothing in another agent’s events', async (t) => {
  const event = { session_id: 's', cwd: '/shop', tool_name: 'read', tool_input: { id: 7 } };
  t.strictSame(await actionsOf('codex', event), ['tool:call codex/read']);
});

t.test('a name with too many readings is rejected', async (t) => {
  t.throws(() => mcpNames('a-'.repeat(100), '-', []), /no configured MCP server/);
});
