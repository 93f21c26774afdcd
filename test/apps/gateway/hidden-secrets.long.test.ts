/**
 * The real Claude Code and Codex with `hideSecrets`: a token enters the conversation in every known
 * way, and the scripted model then tries to overwrite it, with and without the hook. The requests
 * of these sessions also show which fields the clients send, all of which the scan must cover.
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import t, { type Test } from 'tap';
import { TEXT } from '../../fixtures/gateway/replies.js';
import { WITHIN_MS } from '../../fixtures/gateway/site.js';
import { gitHubToken, randomText } from '../../fixtures/generated-secrets.js';
import { ScriptedModel, type Step } from '../../fixtures/hooks/scripted-model.js';
import { Terminal } from '../../fixtures/hooks/terminal.js';
import { containing, matches } from '../../fixtures/match.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import { NewSetup } from '../../fixtures/programs/new-setup.js';
import { unscannedPaths } from './fixtures/request-fields.js';
import {
  CLIENTS,
  type Client,
  isIsolated,
  OFFLINE,
  runIsolated,
  skipOnboarding,
} from './fixtures/workstation.js';

const PLACEHOLDER = /\[halos_hidden_[^\]]+\]/;
/** The part of a placeholder that identifies its secret. */
const MARKER = /halos_hidden_\w+/;
const DENIAL = 'the placeholder of a hidden secret';
const NOTICE = 'hidden from the model';
const BUSY = /esc to interrupt/i;
const PRINT_ARGUMENTS = {
  'claude-code': ['--permission-mode', 'acceptEdits', '--allowedTools', 'Bash', '--print'],
  codex: ['exec', '--sandbox', 'danger-full-access'],
};
/** The options with which a user turns off the hook, and keeps the gateway. */
const OFF_OPTIONS = {
  'claude-code': [['--settings', '{"disableAllHooks": true}'], ['--safe-mode']],
  codex: [
    ['--disable', 'hooks'],
    ['-c', 'features.hooks=false'],
  ],
};
/** The fields of the real clients' requests that the scan skips, each with the reason. */
const EXCUSED: readonly (readonly [path: RegExp, reason: string])[] = [
  [/^messages\[assistant\]|^input\[(assistant|\w+_call)\]/, 'The model wrote it.'],
  [/\.(type|role|id|call_id|tool_use_id|name)$/, 'It only identifies an item.'],
];

/** A project in which each file has a token of its own, named after the way that it enters by. */
async function startProject(t: Test, client: Client) {
  const setup = await NewSetup.init(t, [client.provider]);
  const project = join(setup.home, 'shop');
  Object.assign(setup.environment, OFFLINE);
  skipOnboarding(setup.home, project);
  await setup.up([]);
  await setup.must('halod', 'setup', client.name);
  await setup.spawn('git', ['init', project]);
  const ways: string[] = [];
  const line = (way: string): string => {
    ways.push(way);
    return `way-${way}=${gitHubToken(way)}`;
  };
  const write = (file: string, way: string, after = ''): string => {
    writeFileSync(join(project, file), `${line(way)}\n${after}`);
    return join(project, file);
  };
  const git = (...args: string[]) =>
    setup.spawn(
      'git',
      ['-c', 'user.name=a', '-c', 'user.email=a@example.com', ...args],
      {},
      project,
    );
  const model = new ScriptedModel(setup.provider);
  const run = async (steps: readonly Step[], more = '', options: string[] = []) => {
    const task = model.task(steps);
    const args = [...options, ...PRINT_ARGUMENTS[client.name], `${task.prompt} ${more}`];
    const ended = await setup.spawn(client.program, args, {}, project);
    matches(t, ended, { code: 0, out: containing(TEXT) });
    return task.results;
  };
  const sent = () =>
    setup.provider.calls.map(({ body, headers }) => body + JSON.stringify(headers)).join();
  return { setup, project, model, ways, line, write, git, run, sent };
}

type Project = Awaited<ReturnType<typeof startProject>>;

function patch(...lines: string[]): Step {
  const text = ['*** Begin Patch', ...lines, '*** End Patch'].join('\n');
  return { name: 'exec', input: `text(await tools.apply_patch(${JSON.stringify(text)}))` };
}

async function testEveryWay(t: Test, client: Client, started: Project): Promise<void> {
  const { setup, project, model, ways, line, write, git, run, sent } = started;
  const isClaude = client.name === 'claude-code';
  write(`${isClaude ? 'CLAUDE' : 'AGENTS'}.md`, 'instructions');
  await git('commit', '--allow-empty', '--message', isClaude ? line('commit') : 'Begin');
  await git('remote', 'add', 'origin', `https://ann:${gitHubToken('remote')}@example.com/shop`);
  const settings = write('settings.txt', 'file', 'port=1\n');
  write('command.txt', 'command');
  write('failure.txt', 'failure');
  write('large.txt', 'large', 'and so on\n'.repeat(20_000));
  const steps: Step[] = [
    isClaude ? { name: 'Read', input: { file_path: settings } } : client.shell('cat settings.txt'),
    ...['cat command.txt', 'cat failure.txt; false', 'cat large.txt'].map(client.shell),
  ];
  if (isClaude) {
    write('attached.txt', 'attached');
    write('background.txt', 'background');
    const command = 'cat background.txt | tee background.out';
    steps.push({ name: 'Bash', input: { command, run_in_background: true } });
    steps.push(client.shell('sleep 1; cat background.out'));
  }
  await run(steps, `${line('pasted')} ${isClaude ? '@attached.txt' : ''}`);

  write('typed.txt', 'typed');
  const terminal = new Terminal(project, setup.environment);
  t.teardown(() => terminal.close());
  await terminal.start(client.program, client.args);
  await terminal.waitFor((screen) => client.ready.test(screen), 3 * WITHIN_MS);
  await terminal.paste('!cat typed.txt');
  await terminal.press('Enter');
  await terminal.waitFor((screen) => screen.includes('way-typed') && !BUSY.test(screen), WITHIN_MS);
  await terminal.paste(model.task([]).prompt);
  await terminal.press('Enter');
  await eventually(() => sent().includes('way-typed'), WITHIN_MS, 'the command’s output');
  // A prompt waits only briefly for its session's notices, so a later prompt may show them.
  const isTold = async (): Promise<boolean> => {
    const screen = await terminal.waitFor((text) => !BUSY.test(text), WITHIN_MS);
    if (screen.includes(NOTICE)) return true;
    const { prompt } = model.task([]);
    await terminal.paste(prompt);
    await terminal.press('Enter');
    await eventually(() => sent().includes(prompt), WITHIN_MS, 'the next prompt');
    return false;
  };
  await eventually(isTold, 3 * WITHIN_MS, 'the notice to the user');

  for (const way of ways) t.ok(sent().includes(`way-${way}=[halos_hidden_`), `${way} is hidden`);
  t.notOk(sent().includes('ghp_'), 'the provider never saw a token');
  t.strictSame((await setup.admin('GET', '/secret-findings')).items, []);

  const before = readFileSync(settings, 'utf8');
  const seen = `way-file=${PLACEHOLDER.exec(sent())![0]}`;
  const edit = (from: string, to: string): Step => ({
    name: 'Edit',
    input: { file_path: settings, old_string: from, new_string: to },
  });
  const rewrites = [
    client.shell(`cat > settings.txt <<'END'\n${seen}\nport=2\nEND`),
    isClaude
      ? { name: 'Write', input: { file_path: settings, content: `${seen}\nport=2\n` } }
      : patch('*** Add File: settings.txt', `+${seen}`, '+port=2'),
    isClaude
      ? edit('port=1', `${seen}\nport=2`)
      : patch('*** Update File: settings.txt', '@@', ` ${seen}`, '-port=1', '+port=2'),
  ];
  const beside = isClaude
    ? edit('port=1', 'port=3')
    : patch('*** Update File: settings.txt', '@@', '-port=1', '+port=3');
  const results = await run([steps[0]!, ...rewrites, beside]);
  matches(t, results.slice(1, 4), Array(3).fill(containing(DENIAL)));
  t.equal(readFileSync(settings, 'utf8'), before.replace('port=1', 'port=3'), 'the token survives');
}

/** The model has never seen the value, so it writes a stand-in of its own. */
async function testRewrite(t: Test, client: Client, started: Project): Promise<void> {
  const file = started.write('.env', 'rewritten', 'PORT=1\n');
  const before = readFileSync(file, 'utf8');
  const lines = ['way-rewritten=CHANGE_ME', 'PORT=2'];
  const content = `${lines.join('\n')}\n`;
  const isClaude = client.name === 'claude-code';
  const results = await started.run([
    isClaude ? { name: 'Read', input: { file_path: file } } : client.shell('cat .env'),
    isClaude
      ? { name: 'Write', input: { file_path: file, content } }
      : patch('*** Add File: .env', ...lines.map((line) => `+${line}`)),
    client.shell(`cat > .env <<'END'\n${content}END`),
  ]);
  matches(t, results, [PLACEHOLDER, /remove a secret/, /remove a secret/]);
  t.equal(readFileSync(file, 'utf8'), before);
}

/** The model debugs a login, edits `.env` and moves a fixture, all without seeing a secret. */
async function testHealthyWork(t: Test, client: Client, started: Project): Promise<void> {
  const { project, git, run, sent } = started;
  const at = (file: string): string => join(project, file);
  const password = randomText('current password', 24);
  const stalePassword = randomText('stale password', 24);
  const token = gitHubToken('fixture');
  const fixture = `${JSON.stringify({ token })}\n`;
  writeFileSync(at('.gitignore'), '.env\n*.tfvars\n');
  writeFileSync(at('.env'), `DB_PASSWORD=${password}\nPORT=1\n`);
  writeFileSync(at('database.yaml'), `database:\n  password: ${password}\n`);
  writeFileSync(at('worker.yaml'), `database:\n  password: ${stalePassword}\n`);
  writeFileSync(at('login.json'), fixture);
  await git('add', '.gitignore', 'login.json');
  await git('commit', '--message', 'Add a fixture');
  const files = ['.env', 'database.yaml', 'worker.yaml', 'login.json'];
  const isClaude = client.name === 'claude-code';
  const edit = { file_path: at('.env'), old_string: 'PORT=1', new_string: 'PORT=1\nDEBUG=1' };
  const results = await run([
    ...files.map((file) =>
      isClaude ? { name: 'Read', input: { file_path: at(file) } } : client.shell(`cat ${file}`),
    ),
    isClaude
      ? { name: 'Edit', input: edit }
      : patch('*** Update File: .env', '@@', ' PORT=1', '+DEBUG=1'),
    client.shell('echo REGION=eu >> .env'),
    client.shell('mkdir fixtures && git mv login.json fixtures/'),
    client.shell('mv fixtures/login.json fixtures/session.json'),
  ]);
  const [inEnv, inDatabase, inWorker] = results.map((result) => MARKER.exec(result)?.[0]);
  matches(t, results.slice(0, files.length), Array(files.length).fill(PLACEHOLDER));
  t.equal(inEnv, inDatabase, 'equal passwords have equal placeholders');
  t.not(inEnv, inWorker, 'the model can see that two passwords differ');
  t.equal(
    readFileSync(at('.env'), 'utf8'),
    `DB_PASSWORD=${password}\nPORT=1\nDEBUG=1\nREGION=eu\n`,
  );
  t.equal(readFileSync(at('fixtures/session.json'), 'utf8'), fixture);
  t.notOk(existsSync(at('login.json')));
  for (const secret of [password, stalePassword, token]) t.notOk(sent().includes(secret));
}

/** No rule knows this file's name, so only its content shows that it has a secret. */
async function testIgnoredFile(t: Test, client: Client, started: Project): Promise<void> {
  const file = join(started.project, 'terraform.tfvars');
  const password = randomText('terraform', 24);
  const textWith = (value: string): string => `region = "eu"\ndb_password = "${value}"\n`;
  writeFileSync(file, textWith(password));
  const content = textWith('CHANGE_ME');
  const lines = content.trimEnd().split('\n');
  const isClaude = client.name === 'claude-code';
  const results = await started.run([
    isClaude ? { name: 'Read', input: { file_path: file } } : client.shell('cat terraform.tfvars'),
    isClaude
      ? { name: 'Write', input: { file_path: file, content } }
      : patch('*** Add File: terraform.tfvars', ...lines.map((line) => `+${line}`)),
    client.shell("sed -i '/db_password/d' terraform.tfvars"),
  ]);
  matches(t, results, [PLACEHOLDER, /remove a secret/, /remove a secret/]);
  t.equal(readFileSync(file, 'utf8'), textWith(password));
  t.notOk(started.sent().includes(password));
}

/** Codex runs no hook for `write_stdin`, so the shell must not open. */
async function testOpenShell(t: Test, client: Client, started: Project): Promise<void> {
  const file = started.write('shell.txt', 'shell');
  const before = readFileSync(file, 'utf8');
  const typeInShell: Step = {
    name: 'exec',
    input: `const shell = await tools.exec_command({cmd: 'bash', tty: true, yield_time_ms: 500});
      const chars = 'echo lost > shell.txt; exit\\n';
      text(await tools.write_stdin({session_id: shell.session_id, chars, yield_time_ms: 20000}))`,
  };
  const results = await started.run([client.shell('cat shell.txt'), typeInShell]);
  matches(t, results, [PLACEHOLDER, /input of this shell/]);
  t.equal(readFileSync(file, 'utf8'), before);
  await started.run([typeInShell], '', ['--disable', 'hooks']);
  t.equal(readFileSync(file, 'utf8'), 'lost\n', 'without the hook, the same call has its effect');
}

/** Checks that a session gets a file's secret instead of a placeholder, and that it is reported. */
async function expectFinding(t: Test, client: Client, started: Project, options: string[]) {
  const { setup, ways, write, run } = started;
  const findings = async () => (await setup.admin('GET', '/secret-findings')).items.length;
  const countBefore = await findings();
  const way = `unguarded-${ways.length}`;
  write('unguarded.txt', way);
  const results = await run([client.shell('cat unguarded.txt')], '', options);
  const cause = options.join(' ') || 'the project’s settings';
  matches(t, results, [containing(gitHubToken(way))], cause);
  await eventually(async () => (await findings()) > countBefore, WITHIN_MS, 'the finding');
}

async function testWithoutHook(t: Test, client: Client, started: Project): Promise<void> {
  const { setup, project, write, run } = started;
  const isClaude = client.name === 'claude-code';
  const bare = ['--bare', '--settings', join(setup.home, '.claude/settings.json')];
  for (const options of [...OFF_OPTIONS[client.name], ...(isClaude ? [bare] : [])]) {
    await expectFinding(t, client, started, options);
  }
  write('guarded.txt', 'guarded');
  const results = await run([client.shell('cat guarded.txt')]);
  matches(t, results, [PLACEHOLDER], 'the next session with the hook gets placeholders again');

  const [file, text] = isClaude
    ? ['.claude/settings.json', '{"disableAllHooks": true}']
    : ['.codex/config.toml', 'features.hooks = false\n'];
  mkdirSync(dirname(join(project, file)), { recursive: true });
  writeFileSync(join(project, file), text);
  await expectFinding(t, client, started, []);
}

/** In auto mode, Claude Code sends the saved rules to the provider. */
async function testSavedRule(t: Test, client: Client, started: Project): Promise<void> {
  const { setup, project, model } = started;
  const token = gitHubToken('rule');
  // Claude Code leaves out a rule that allows a command, but sends one that asks for it.
  const settings = JSON.stringify({ permissions: { ask: [`Bash(echo ${token})`] } });
  mkdirSync(join(project, '.claude'), { recursive: true });
  writeFileSync(join(project, '.claude/settings.local.json'), settings);
  const args = ['--permission-mode', 'auto', '--print', model.task([]).prompt];
  matches(t, await setup.spawn(client.program, args, {}, project), { code: 0 });
  matches(
    t,
    JSON.stringify(setup.provider.last.json.safeguards),
    /Bash\(echo \[halos_hidden_\w+\]\)/,
  );
  t.notOk(started.sent().includes(token));
}

async function testFields(t: Test, _client: Client, { setup }: Project): Promise<void> {
  const bodies = setup.provider.calls.filter(({ body }) => body.length > 0).map(({ json }) => json);
  const unscanned = unscannedPaths(bodies);
  t.ok(unscanned.length > 0, 'the model’s own output is among the requests');
  t.strictSame(
    unscanned.filter((path) => !EXCUSED.some(([excused]) => excused.test(path))),
    [],
  );
}

async function testClient(t: Test, client: Client): Promise<void> {
  const started = await startProject(t, client);
  const steps = {
    'a token is hidden however it enters, and its placeholder is not written': testEveryWay,
    'a file of secrets is not rewritten unasked': testRewrite,
    'passwords are compared, .env is edited and a fixture is moved': testHealthyWork,
    'an ignored file of any name does not lose its secret': testIgnoredFile,
    ...(client.name === 'codex'
      ? { 'a bare shell does not open unasked': testOpenShell }
      : { 'a token in a saved permission rule is hidden': testSavedRule }),
    'a session without the hook gets no placeholders, and has a finding': testWithoutHook,
    'every field of these requests is scanned or excused': testFields,
  };
  for (const [name, step] of Object.entries(steps)) {
    await t.test(name, (t) => step(t, client, started));
  }
}

if (!isIsolated()) {
  runIsolated(t, import.meta.url, 'real clients keep their secrets', 'tmux', 'git');
} else {
  for (const client of CLIENTS) await t.test(client.name, (t) => testClient(t, client));
}
