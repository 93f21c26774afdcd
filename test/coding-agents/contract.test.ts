/**
 * What every adapter must do, on the events that its real program sent. Commands are only decided,
 * never run.
 */
import { existsSync, mkdirSync, readdirSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { CODING_AGENTS, type CodingAgent } from '#coding-agents/names.js';
import { PRODUCTS } from '#coding-agents/registry/product.js';
import { SETUP_PARTS } from '#coding-agents/registry/setup.js';
import { Company, Laptop } from '../apps/halod/fixtures/laptop.js';
import { containing, matches } from '../fixtures/match.js';
import { patientClock } from '../fixtures/patience.js';
import type { Ended } from '../fixtures/programs/new-setup.js';
import { CONFIRMATION_LINK, confirmInConsole } from './fixtures/confirm.js';
import { useQuickTrials } from './fixtures/quick-trials.js';
import { REAL_CLIENTS } from './fixtures/real-clients.js';
import { PLACEHOLDERS, type RecordedTool, readRecording } from './fixtures/recordings.js';

const NO_DEPLOYS = `@id("no-deploys") @message("Deploy through the pipeline.")
forbid (principal, action, resource == Tool::"my-ops/deploy_app");`;
const OWN_RULES = CODING_AGENTS.map(
  (agent) => `@id("not-${agent}") forbid (
  principal == Agent::"${agent}", action, resource == Program::"not-${agent}");`,
);
const CREDENTIALS: Record<CodingAgent, string> = {
  'claude-code': '.claude/.credentials.json',
  codex: '.codex/auth.json',
  copilot: '.copilot/config.json',
  opencode: '.local/share/opencode/auth.json',
};
/** The variables of a session in a terminal, for the agents that can ask their user there. */
const IN_TERMINAL: Partial<Record<CodingAgent, Record<string, string>>> = {
  'claude-code': { CLAUDE_CODE_ENTRYPOINT: 'cli' },
  copilot: { COPILOT_LOADER_PID: '7' },
};
/** In the formats that Gemini CLI and VS Code document, and in none. */
const COMMON = { session_id: 's', cwd: '/', transcript_path: '/t', timestamp: '2026-01-01T00:00Z' };
const FORBIDDEN = { command: 'cat ~/.ssh/id_ed25519' };
const FOREIGN_EVENTS = [
  {
    ...COMMON,
    hook_event_name: 'BeforeTool',
    tool_name: 'run_shell_command',
    tool_input: FORBIDDEN,
  },
  { ...COMMON, hook_event_name: 'PreToolUse', tool_name: 'run_in_terminal', tool_input: FORBIDDEN },
  { action: 'shell', ...FORBIDDEN },
  [],
].map((event) => JSON.stringify(event));

/** What the real program does with the hook's output, as `allow`, `ask: …` or `deny: …`. */
function outcomeOf(agent: CodingAgent, { code, out, err }: Ended): string {
  const isFlat = agent === 'copilot' || agent === 'opencode';
  const lines = out.split('\n').filter((line) => line !== '');
  const [json] = lines.map((line) => JSON.parse(line)).filter(({ type }) => type !== 'progress');
  const { permissionDecision, permissionDecisionReason: reason } =
    (isFlat ? json : json?.hookSpecificOutput) ?? {};
  if (code === 2) return `deny: ${agent === 'copilot' ? reason : err}`;
  return permissionDecision === undefined ? 'allow' : `${permissionDecision}: ${reason}`;
}

const company = await Company.start(t, (site) => {
  site.edit('halos/policy/halos.yaml', (text) => text.replace('mode: observe', 'mode: enforce'));
  writeFileSync(join(site.home, 'halos/policy/more.cedar'), [NO_DEPLOYS, ...OWN_RULES].join('\n'));
});
const { site, network } = company;
network.canned = () => undefined;

/** A laptop of a user who has the agent's name. */
async function prepare(agent: CodingAgent) {
  const laptop = await new Laptop(company).enroll(agent);
  laptop.host = { clock: patientClock({ fromMs: 5_000 }) };
  useQuickTrials(laptop);
  const own = REAL_CLIENTS[agent].ownFiles('ops', []);
  for (const [file, text] of Object.entries(own)) laptop.write(file, text);
  mkdirSync(laptop.path('project'));
  await laptop.must(`setup ${agent} --with-models`);
  const text = JSON.stringify(readRecording(agent)).replaceAll(PLACEHOLDERS.home, laptop.home);
  const { environment, events } = JSON.parse(text);
  const send = async (event: string, variables = {}, hook = agent): Promise<string> => {
    laptop.variables = { ...environment, ...variables };
    return outcomeOf(hook, await laptop.halod(`hook ${hook} --wait 0s`, event));
  };
  /** `subject` is the command, or the file's path in the home directory. */
  const call = (tool: RecordedTool, subject = '', variables = {}): Promise<string> => {
    const placeholder = tool === 'shell' ? PLACEHOLDERS.command : PLACEHOLDERS.file;
    return send(JSON.stringify(events[tool]).replace(placeholder, subject), variables);
  };
  return { agent, laptop, own, send, call };
}

type Scene = Awaited<ReturnType<typeof prepare>>;

const CONTRACT: Record<string, (t: Test, scene: Scene) => Promise<void>> = {
  async 'administrators see it as governed once its hook has run'(t, { agent, laptop, call }) {
    const usersWith = async (state: string): Promise<string[]> => {
      await laptop.must('run --once');
      const { items } = await site.admin('GET', `/fleet/devices?agent=${agent}&coverage=${state}`);
      return items.map(({ user }: { user: string }) => user);
    };
    t.strictSame(await usersWith('unconfirmed'), [agent]);
    await call('shell', 'ls');
    t.strictSame(await usersWith('governed'), [agent]);
  },

  async 'destructive SQL through an MCP tool is stopped'(t, { agent, send }) {
    const event = JSON.stringify(readRecording(agent).events.mcp).replace('deploy_app', 'query');
    const query = (sql: string) => send(event.replace('"stage":"prod"', `"sql":"${sql}"`));
    matches(t, await query('DROP TABLE orders'), /drops, deletes or overwrites data/);
    t.equal(await query('SELECT 1'), 'allow');
  },

  async 'ordinary work is allowed, and rules can name the agent'(t, { agent, call }) {
    t.equal(await call('shell', 'npm test'), 'allow');
    t.equal(await call('read', 'notes.md'), 'allow');
    t.equal(await call('write', 'notes.md'), 'allow');
    for (const other of CODING_AGENTS) {
      matches(t, await call('shell', `not-${other}`), other === agent ? /^deny: / : 'allow');
    }
  },

  async 'shell, file and MCP tools are denied with the rule’s message'(t, { call }) {
    matches(t, await call('shell', FORBIDDEN.command), /^deny: .*credentials are off limits/);
    matches(t, await call('read', '.aws/credentials'), /^deny: .*credentials are off limits/);
    matches(t, await call('write', '.mcp.json'), /^deny: .*Only the user can change/);
    matches(t, await call('mcp'), /^deny: .*Deploy through the pipeline/);
  },

  async 'it cannot change any agent’s settings, or read its login'(t, { call }) {
    for (const other of CODING_AGENTS) {
      const { files } = SETUP_PARTS[other];
      for (const file of Object.values(files.userFiles('/', {}))) {
        matches(t, await call('write', file.slice(1)), /^deny: .*Only the user can change/, file);
      }
      matches(t, await call('read', CREDENTIALS[other]), /^deny: .*off limits/, other);
    }
  },

  async 'its settings are protected where its variable moves them'(t, { agent, laptop, call }) {
    const { files } = SETUP_PARTS[agent];
    const moved = { [files.directoryVariable]: laptop.path('moved') };
    const file = files.userFiles(laptop.home, moved).file.slice(laptop.home.length + 1);
    t.equal(await call('write', file), 'allow');
    matches(t, await call('write', file, moved), /^deny: .*Only the user can change/);
  },

  async 'its user confirms in the client, or else in the console'(t, { agent, call }) {
    const push = 'git push --force';
    const asked = await call('shell', push, IN_TERMINAL[agent]);
    matches(t, asked, PRODUCTS[agent].canConfirm ? /^ask: .*force push/ : /^deny: /);
    const denial = await call('shell', push);
    matches(t, denial, CONFIRMATION_LINK);
    matches(t, await confirmInConsole(site, agent, denial), { agent, status: 'confirmed' });
    t.equal(await call('shell', push), 'allow');
    matches(t, await call('shell', push), CONFIRMATION_LINK, 'only once');
  },

  async 'replacing the only copy of a file needs a confirmation'(t, { laptop, call }) {
    laptop.write('thesis.md', 'Years of work.\n');
    utimesSync(laptop.path('thesis.md'), 1, 1);
    matches(t, await call('write', 'thesis.md'), CONFIRMATION_LINK);
  },

  async 'a call is allowed once it is approved'(t, { call }) {
    const pending = await call('shell', 'terraform apply');
    const [, ref = ''] = /^deny: .*needs approval (\S+),/.exec(pending) ?? [];
    await site.admin('POST', `/decisions/${ref}/approve`, { reason: 'A test.' });
    t.equal(await call('shell', 'terraform apply'), 'allow');
  },

  async 'a kill of its name stops it'(t, { agent, call }) {
    await site.admin('PUT', `/kill-list/agent/${agent}`, { reason: 'A test.' });
    matches(t, await call('shell', 'ls'), new RegExp(`^deny: .*killed:agent/${agent}`));
    await site.admin('DELETE', `/kill-list/agent/${agent}`);
    t.equal(await call('shell', 'ls'), 'allow');
  },

  async 'a failure blocks the call, with its reason'(t, { call }) {
    const { canned } = network;
    const body = JSON.stringify({ type: '/docs/errors#internal', code: 'internal', title: 'No' });
    network.canned = () => ({ status: 400, body });
    matches(t, await call('shell', 'ls'), /^deny: Halos blocked this call/);
    network.canned = canned;
  },

  async 'an event in an unknown format is blocked'(t, { send }) {
    for (const event of [...FOREIGN_EVENTS, '']) {
      matches(t, await send(event), /^deny: Halos blocked this call, which it cannot eval/, event);
    }
  },

  async 'its managed installation is a valid script with the hook'(t, { agent, laptop }) {
    const script = await laptop.must(`setup ${agent} --print --managed`);
    matches(t, script, new RegExp(`/opt/halod/halod\\W+(?:args\\W+)?hook\\W+${agent}`));
    matches(t, await laptop.shell('/bin/sh -n', script), { code: 0, err: '' });
  },

  async 'a repeated setup changes nothing, and --undo restores all'(t, { agent, laptop, own }) {
    laptop.variables = {};
    t.notMatch(await laptop.must(`setup ${agent} --with-models`), /Updated/);
    const { file, script = '' } = SETUP_PARTS[agent].files.userFiles(laptop.home, {});
    await laptop.must(`setup ${agent} --hooks-only`);
    matches(t, await laptop.halod('status'), { code: 0, out: containing('hooks') });
    await laptop.must(`setup ${agent} --undo`);
    for (const [name, text] of Object.entries(own)) t.equal(laptop.text(name), text);
    t.notMatch(laptop.text(file.slice(laptop.home.length)), /halod/);
    t.notOk(existsSync(script));
    t.notMatch(readdirSync(laptop.path('.halod')).join(), /setup-/);
  },
};

for (const agent of CODING_AGENTS) {
  await t.test(agent, async (t) => {
    const scene = await prepare(agent);
    for (const [title, check] of Object.entries(CONTRACT)) {
      await t.test(title, (t) => check(t, scene));
    }
  });
}

await t.test('Copilot CLI keeps its login unless its user asks', async (t) => {
  const laptop = await new Laptop(company).enroll();
  matches(t, await laptop.must('setup copilot'), /keeps its own login.*--with-models/s);
  t.strictSame(readdirSync(laptop.path('.copilot')), ['hooks']);
  matches(t, await laptop.must('setup copilot --with-models'), /Add this line.*halos\.sh/);
  matches(t, await laptop.halod('status'), { code: 1, out: /This shell lacks the variables/ });
  const { out } = await laptop.shell('. ~/.copilot/halos.sh; /usr/bin/env');
  laptop.variables = Object.fromEntries(
    [...out.matchAll(/^(COPILOT\w+)=(.*)$/gm)].map((one) => one.slice(1)),
  );
  matches(t, await laptop.halod('status'), { code: 0 });

  const hooks = '.copilot/hooks/halos.json';
  const written = laptop.text(hooks);
  laptop.write(hooks, `\uFEFF${written}`);
  matches(t, await laptop.halod('status'), { code: 1, out: /halos\.json.*byte order mark/ });
  laptop.write(hooks, written.replace('86400', '30'));
  laptop.write('project/.claude/settings.json', '// Ours\n{ "disableAllHooks": true }');
  const status = await laptop.halod('status');
  matches(t, status, { code: 1, out: /timeoutSec in .*disableAllHooks in/s });
});

await t.test('Copilot CLI’s calls through the hook of Claude Code are decided too', async (t) => {
  const { laptop, send } = await prepare('copilot');
  const common = { hook_event_name: 'PreToolUse', session_id: 's', timestamp: COMMON.timestamp };
  const call = (tool_name: string, tool_input: object) =>
    send(JSON.stringify({ ...common, cwd: laptop.home, tool_name, tool_input }), {}, 'claude-code');
  t.equal(await call('Write', { path: 'notes.md', file_text: '' }), 'allow');
  matches(t, await call('Grep', { pattern: 'a', paths: ['.', '~/.aws'] }), /^deny: .*off limits/);
  const input = '*** Begin Patch\n*** Add File: .mcp.json\n+{}\n*** End Patch';
  matches(t, await call('Edit', { input }), /^deny: .*Only the user can change/);
  matches(t, await call('Bash', { command: 'not-copilot' }), /^deny: /, 'under its own name');
  await laptop.must('setup copilot --undo');
  matches(t, await call('Bash', { command: 'not-claude-code' }), /^deny: /, 'or else the hook’s');
  laptop.write('.copilot/mcp-config.json', '{}');
  matches(t, await call('my-ops-deploy_app', {}), /^deny: .*pipeline/, 'an unlisted server');
});

await t.test('an edited plugin is reported, and --undo needs no record', async (t) => {
  const { laptop } = await prepare('opencode');
  const plugin = '.config/opencode/plugins/halos.js';
  laptop.write(plugin, laptop.text(plugin).replace('throw Object.assign(error', 'void (error'));
  matches(t, await laptop.halod('status'), { code: 1, out: /halos\.js\s+has\s+changed/ });
  await laptop.must('setup copilot --with-models');
  const written = (): string[] =>
    readdirSync(laptop.home, { recursive: true, encoding: 'utf8' }).filter((path) =>
      /\/halos\.\w+$/.test(path),
    );
  t.equal(written().length, 4);
  for (const name of ['.halod', '.local/state']) rmSync(laptop.path(name), { recursive: true });
  for (const agent of ['copilot', 'opencode']) await laptop.must(`setup ${agent} --undo`);
  t.strictSame(written(), []);
});
