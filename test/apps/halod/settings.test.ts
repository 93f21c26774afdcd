/** How `halod setup` edits a client's files, and how `--undo` restores them. */
import { chmodSync, lstatSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { replaceSettings } from '#apps/halod/setup/settings.js';
import type { CodingAgent } from '#coding-agents/names.js';
import type { Target } from '#coding-agents/parts/setup.js';
import { SETUP_PARTS } from '#coding-agents/registry/setup.js';
import { parseToml } from '#coding-agents/settings/toml-patch.js';
import { systemRandom } from '#runtime/random.js';
import { containing, matches, rejectsWith } from '../../fixtures/match.js';

const URL = 'https://models.example';
const DOCS = [{ name: 'docs.v2', url: `${URL}/mcp/docs.v2` }];
const TOML = `# My settings
model_provider = "mine" # for now
notes = """
[model_providers.halos]
web_search = "live" # not a key
"""
list = [
  ["a]"], # nested
]

# Tools
[mcp_servers."my tool"]
command = 'C:\\tool'
startup_timeout_sec = 10.0
`;

function machine(
  t: Test,
  client: CodingAgent,
  files: Parameters<Test['testdir']>[0],
  more: Partial<Target> = {},
) {
  const home = t.testdir(files);
  const record = join(home, 'record.json');
  const halod = (...words: string[]) => ["/it's here/halod", ...words];
  const target = { home, environment: {}, halod, agent: client, gatewayUrl: URL };
  const settings = (mcp = DOCS) =>
    SETUP_PARTS[client].settings({
      ...target,
      allowsWebSearch: false,
      hookMode: undefined,
      mcp,
      ...more,
    });
  return {
    home,
    setUp: (mcp = DOCS) => replaceSettings(record, settings(mcp), systemRandom),
    undo: () => replaceSettings(record, [], systemRandom),
    read: (path: string) => readFileSync(join(home, path), 'utf8'),
  };
}

t.test('other JSON settings survive, and undo restores the replaced ones', async (t) => {
  const before = { model: 'opus', apiKeyHelper: 'mine', env: { A: '1', ANTHROPIC_API_KEY: 'sk' } };
  const { home, setUp, undo, read } = machine(t, 'claude-code', {
    dotfile: `\ufeff${JSON.stringify(before, undefined, '\t').replaceAll('\n', '\r\n')}`,
    '.claude': { 'settings.json': t.fixture('symlink', '../dotfile') },
    '.claude.json': '{"mcpServers": {"own": {"command": "x"}}}',
  });
  chmodSync(join(home, 'dotfile'), 0o640);
  await setUp();
  const { env, model, apiKeyHelper } = JSON.parse(read('dotfile'));
  t.strictSame(
    [model, env],
    ['opus', { A: '1', ANTHROPIC_BASE_URL: URL, CLAUDE_CODE_GATEWAY_HINT_HEADERS: '1' }],
  );
  matches(t, apiKeyHelper, containing(`'/it'\\''s here/halod' token --agent claude-code`));
  t.match(read('dotfile'), /^\{\r\n\t"model"/);
  t.ok(lstatSync(join(home, '.claude/settings.json')).isSymbolicLink());
  t.equal(statSync(join(home, 'dotfile')).mode & 0o777, 0o640);
  const servers = () => Object.keys(JSON.parse(read('.claude.json')).mcpServers);
  t.strictSame(servers(), ['own', 'docs-v2']);
  t.strictSame(await setUp(), [], 'repeating it changes nothing');
  await setUp([]);
  t.strictSame(servers(), ['own'], 'a server that the gateway has dropped is removed');
  await undo();
  t.strictSame(JSON.parse(read('dotfile')), before);
  t.strictSame(await undo(), []);
});

t.test('a link to a file that does not exist yet stays a link', async (t) => {
  const { home, setUp, read } = machine(t, 'claude-code', { '.claude': {} });
  symlinkSync('../dotfiles/claude.json', join(home, '.claude/settings.json'));
  await setUp();
  t.ok(lstatSync(join(home, '.claude/settings.json')).isSymbolicLink());
  t.match(read('dotfiles/claude.json'), /apiKeyHelper/);
});

t.test('undo keeps a value that the user has changed since', async (t) => {
  const { home, setUp, undo, read } = machine(t, 'claude-code', {});
  await setUp();
  const path = '.claude/settings.json';
  writeFileSync(join(home, path), JSON.stringify({ ...JSON.parse(read(path)), apiKeyHelper: 'x' }));
  await undo();
  t.strictSame(JSON.parse(read(path)), { apiKeyHelper: 'x' });
});

t.test('TOML keeps its comments, strings and what Codex adds later', async (t) => {
  const path = '.codex/config.toml';
  const { home, setUp, undo, read } = machine(t, 'codex', { '.codex': { 'config.toml': TOML } });
  await setUp();
  matches(t, parseToml(read(path)), {
    model_provider: 'halos',
    web_search: 'disabled',
    notes: parseToml(TOML)['notes'],
    model_providers: { halos: { base_url: `${URL}/v1`, auth: { command: "/it's here/halod" } } },
    mcp_servers: { 'docs-v2': { url: DOCS[0]?.url } },
  });
  const added = '\n[projects."/work"]\ntrust_level = "trusted"\n';
  writeFileSync(join(home, path), read(path) + added);
  t.strictSame(await setUp(), []);
  await undo();
  t.equal(read(path), TOML + added);
});

t.test('every TOML layout is accepted, and keeps its comments', async (t) => {
  const path = '.codex/config.toml';
  const own = '{hooks = [{type = "command", command = "own"}]}';
  const layouts = [
    'mcp_servers = {a = {command = "x"}} # one\nmodel_providers = {mine = {name = "#"}}  # two\n',
    'mcp_servers.a.command = "x" # one\nmodel_providers.mine.name = "\u200b"# two\n',
    `[hooks] # one\nPreToolUse = [ # two\n  ${own}, # three\n]\n`,
    `hooks.PreToolUse = [${own}] # one\n`,
    '# one\n[[hooks.PreToolUse]] # two\nmatcher = "a" # three\n' +
      '[[hooks.PreToolUse.hooks]]\ncommand = "own"\n[tui]\n',
    'model_provider = "mine"   # one\n[model_providers.mine] # two\n' +
      'name = "Mine"\nenv_key = "KEY" # three\n',
  ];
  for (const text of layouts) {
    await t.test(JSON.stringify(text), async (t) => {
      const target = { hookMode: 'observe', earlierProviders: ['openai', 'mine'] };
      const { setUp, undo, read } = machine(
        t,
        'codex',
        { '.codex': { 'config.toml': text } },
        target,
      );
      const comments = (toml: string) => toml.match(/# \w+/g);
      await setUp();
      const provider = { base_url: `${URL}/v1`, env_key: undefined };
      matches(t, parseToml(read(path)), {
        openai_base_url: `${URL}/v1`,
        model_providers: { halos: provider, mine: provider },
        mcp_servers: { 'docs-v2': { url: DOCS[0]?.url } },
      });
      t.match(read(path), /halod' hook codex/);
      t.strictSame(comments(read(path)), comments(text));
      t.strictSame(await setUp(), []);
      await undo();
      t.strictSame(
        [parseToml(read(path)), comments(read(path))],
        [parseToml(text), comments(text)],
      );
    });
  }
});

t.test('JSON that Claude Code accepts is kept, with its invisible characters', async (t) => {
  const permissions = { allow: ['Bash(grep "\u200b\u00ad\u2028\ufffd\u007f")'] };
  const files = { '.claude': { 'settings.json': JSON.stringify({ permissions, hooks: null }) } };
  const { setUp, read } = machine(t, 'claude-code', files, { hookMode: 'observe' });
  await setUp();
  matches(t, JSON.parse(read('.claude/settings.json')), {
    permissions,
    hooks: { PreToolUse: Array },
  });
});

t.test('a read-only file is not replaced', async (t) => {
  const { home, setUp, read } = machine(t, 'codex', { '.codex': { 'config.toml': TOML } });
  chmodSync(join(home, '.codex/config.toml'), 0o444);
  await rejectsWith(t, setUp(), /config.toml is read-only/);
  t.equal(read('.codex/config.toml'), TOML);
});

t.test('a file that cannot be edited is named, and none is changed', async (t) => {
  for (const [client, files, message] of [
    [
      'claude-code',
      { '.claude.json': '{"key": sk-secret' },
      /claude.json \(it is not valid JSON\)/,
    ],
    ['claude-code', { '.claude': { 'settings.json': '{"env": []}' } }, /env in .* be an object/],
    ['codex', { '.codex': { 'config.toml': 'key = sk-secret' } }, /is not valid TOML\); nothing/],
  ] as const) {
    await t.test(String(message), async (t) => {
      const { setUp, undo } = machine(t, client, files);
      await rejectsWith(t, setUp(), message);
      t.strictSame(await undo(), []);
    });
  }
});
