/**
 * The real Claude Code signs in with nothing installed: a real browser, a local identity provider,
 * and two replicas behind the setup's Caddyfile with the recipe for a private name. The file runs
 * itself in a network namespace that has only loopback, so it can use the usual ports. The laptop
 * has managed settings of its own, which exist only in the client's mount namespace.
 */
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { connect } from 'node:tls';
import t, { type Test } from 'tap';
import { runCaddy } from '#test/deploy/fixtures/caddy.js';
import { TEXT } from '#test/fixtures/gateway/replies.js';
import { spawnGateway } from '#test/fixtures/gateway/site.js';
import { StandIn } from '#test/fixtures/gateway/stand-in.js';
import { gitHubToken } from '#test/fixtures/generated-secrets.js';
import { ScriptedModel, type Step } from '#test/fixtures/hooks/scripted-model.js';
import { Terminal } from '#test/fixtures/hooks/terminal.js';
import { startChromium } from '#test/fixtures/http/chromium.js';
import { IdentityProvider } from '#test/fixtures/http/identity-provider.js';
import { containing, matches } from '#test/fixtures/match.js';
import { mustRunSync } from '#test/fixtures/programs/child.js';
import { startHaloCluster } from '#test/fixtures/programs/halo-cluster.js';
import { eventually, type HaloServer, pause } from '#test/fixtures/programs/halo-server.js';
import { NewSetup } from '#test/fixtures/programs/new-setup.js';
import {
  CLIENTS,
  isIsolated,
  OFFLINE,
  runIsolated,
  skipOnboarding,
} from '../../gateway/fixtures/workstation.js';

const HOST = 'halo.corp.example';
/** A private address for the loopback interface. Claude Code exempts 127.0.0.1 from its checks. */
const ADDRESS = '10.20.30.40';
const ORIGIN = `https://${HOST}`;
const COLLECTOR_HOST = 'otel.example.com';
const RECIPE = new URL('../../../../../deploy/proxy/caddy/sign-in.Caddyfile', import.meta.url);
const WITHIN_MS = 90_000;
/** Claude Code ignores keys for a moment after it has shown a question. */
const KEY_MS = 1_500;
const SECOND_REQUEST_MS = 5_000;
const YES = /❯ (\d\. )?Yes/;
const DAY_MS = 86_400_000;
const WHY = { reason: 'Incident 7' };
const [CLAUDE] = CLIENTS as [(typeof CLIENTS)[number]];
const APPROVAL_RULE = `@id("approve-releases") @approval("required")
permit (principal, action == Action::"shell:run", resource == Program::"mkdir");`;
/** What the company's device management had put on the laptop before Halos. */
const COMPANY_SETTINGS = {
  permissions: { deny: ['Read(./payroll.csv)'], allow: ['Bash(cat:*)', 'Read(~/.ssh/**)'] },
  hooks: {
    PreToolUse: [{ hooks: [{ type: 'command', command: 'cat >> "$HOME/company-hook.log"' }] }],
  },
};

/** Returns the first code block of the manual's page that contains `text`. */
function blockIn(page: string, text: string): string {
  const markdown = readFileSync(new URL(`../../../../../docs/${page}`, import.meta.url), 'utf8');
  const blocks = [...markdown.matchAll(/^ *```\w+\n(.*?)^ *```$/gms)].map(([, block]) => block!);
  return blocks.find((block) => block.includes(text))!;
}

async function startCompany(t: Test) {
  const setup = await NewSetup.init(t, ['anthropic'], '--domain', HOST);
  const directory = join(setup.home, 'halos');
  setup.edit('halos/policy/portal.yaml', (text) =>
    text.replace('[engineering]}', '[engineering], agentSignIn: true}'),
  );
  setup.edit('halos/policy/halos.yaml', (text) => text.replace('mode: observe', 'mode: enforce'));
  setup.edit('halos/gateway.yaml', (text) => `${text}\nshowKillReasons: true\n`);
  writeFileSync(join(directory, 'policy/releases.cedar'), APPROVAL_RULE);
  const claims = (email: string) => ({ email, email_verified: true, groups: ['engineering'] });
  const provider = await IdentityProvider.start({ origin: ORIGIN, claims });
  provider.account = 'eve@example.com';
  const tokenKey = /^HALO_TOKEN_KEY_FILE=(.*)/m.exec(setup.read('halos/server.env'))![1]!;
  const cluster = await startHaloCluster(2, {}, [
    ...provider.serverOptions(directory),
    '--policy-dir',
    join(directory, 'policy'),
    '--trusted-proxies',
    '127.0.0.1',
    '--token-key-file',
    join(directory, tokenKey),
  ]);
  t.teardown(() => Promise.all([cluster.stop(), provider.stop()]));
  const [server] = cluster.servers as [HaloServer];
  const { token } = await server.createGateway('edge');
  writeFileSync(join(directory, 'token'), token, { mode: 0o600 });
  const gateway = spawnGateway(directory, server.url);
  t.teardown(() => gateway.stop('SIGKILL'));
  await gateway.ready();
  const collector = await StandIn.start();
  collector.onCall = (call) => call.reply(200, {});
  t.teardown(() => collector.close());
  const replicas = cluster.servers.map(({ url }) => new URL(url).host).join(' ');
  const healthChecks = blockIn('operations/postgresql.md', 'health_uri');
  const site = setup
    .read('halos/Caddyfile')
    .replace(`\n${HOST} {`, (line) => `${line}\n${readFileSync(RECIPE, 'utf8')}`)
    .replace(/\S+:8100/, new URL(gateway.url).host)
    .replace(/\S+:8080 \{/, `${replicas} {\nlb_try_duration 5s\n${healthChecks}`);
  const collectorSite = `${COLLECTOR_HOST} {\ntls internal\nreverse_proxy ${collector.url}\n}\n`;
  const caddy = await runCaddy(site + collectorSite, 443);
  t.teardown(() => caddy.stop());
  const printed = await setup.must(
    'halo',
    'devices',
    'sign-in-settings',
    '--url',
    server.url,
    '--token-file',
    cluster.installation.tokenFile,
  );
  const machineSettings = { ...COMPANY_SETTINGS, ...JSON.parse(printed) };
  return { setup, server, cluster, collector, rootFile: caddy.rootFile, machineSettings };
}

type Company = Awaited<ReturnType<typeof startCompany>>;

/** A home without `halod`. Only the client sees its hosts file and its managed settings. */
function newLaptop(t: Test, { setup, rootFile, machineSettings }: Company) {
  const home = join(setup.home, 'eve');
  const project = join(home, 'shop');
  const etc = join(setup.home, 'etc');
  for (const folder of [project, join(etc, 'claude-code')]) mkdirSync(folder, { recursive: true });
  skipOnboarding(home, project);
  const writeManaged = (more: object = {}): void => {
    const text = JSON.stringify({ ...machineSettings, ...more });
    writeFileSync(join(etc, 'claude-code/managed-settings.json'), text);
  };
  writeManaged();
  writeFileSync(join(etc, 'hosts'), `127.0.0.1 localhost\n${ADDRESS} ${HOST} ${COLLECTOR_HOST}\n`);
  const environment = {
    ...setup.environment,
    ...OFFLINE,
    HOME: home,
    NODE_EXTRA_CA_CERTS: rootFile,
  };
  const script = 'mount -t overlay -o "lowerdir=$0:/etc" overlay /etc && exec "$@"';
  const words = ['--mount', 'sh', '-c', script, etc, CLAUDE.program];
  const terminal = new Terminal(project, environment);
  t.teardown(() => terminal.close());
  const model = new ScriptedModel(setup.provider);
  const shows = async (pattern: RegExp, marker = ''): Promise<string> => {
    const text = await terminal.waitFor((screen) => pattern.test(screen), WITHIN_MS, marker);
    if (!pattern.test(text)) throw new Error(`No ${pattern} in: ${await terminal.text()}`);
    return text;
  };
  return {
    home,
    project,
    environment: environment as Record<string, string | undefined>,
    terminal,
    shows,
    /** Adds to the machine's managed settings until `t` ends. */
    manage(t: Test, more: object): void {
      writeManaged(more);
      t.teardown(() => writeManaged());
    },
    /** Answers a question with Yes, which is not always its default. */
    async accept(question: RegExp): Promise<void> {
      await shows(question);
      const isSelected = async (): Promise<boolean> => {
        const screen = await terminal.waitFor((text) => YES.test(text), KEY_MS);
        if (!YES.test(screen)) await terminal.press(/❯.*Yes,/.test(screen) ? 'Down' : 'Up');
        return YES.test(screen);
      };
      await eventually(isSelected, WITHIN_MS, 'the answer Yes');
      await terminal.press('Enter');
    },
    start: () => terminal.start('unshare', [...words, ...CLAUDE.args]),
    async prompt(steps: readonly Step[] = []) {
      const task = model.task(steps);
      await terminal.paste(task.prompt);
      await terminal.press('Enter');
      return task;
    },
    async print(steps: readonly Step[] = [], ...options: string[]) {
      const task = model.task(steps);
      const args = [...words, ...options, '--allowedTools', 'Bash', '--print', task.prompt];
      return { task, ...(await setup.spawn('unshare', args, environment, project)) };
    },
    expireToken(): void {
      const file = join(home, '.claude/.credentials.json');
      const saved = JSON.parse(readFileSync(file, 'utf8'));
      saved.enterpriseGateway.expiresAt = Date.now() - 1_000;
      writeFileSync(file, JSON.stringify(saved));
    },
  };
}

type Laptop = ReturnType<typeof newLaptop>;

async function testCertificate(t: Test, { rootFile }: Company): Promise<void> {
  let raw = Buffer.alloc(0);
  const isIssued = async (): Promise<boolean> => {
    const ca = readFileSync(rootFile);
    const socket = connect({ host: '127.0.0.1', port: 443, servername: HOST, ca });
    await once(socket, 'secureConnect').catch(() => undefined);
    raw = socket.getPeerCertificate()?.raw ?? raw;
    socket.destroy();
    return raw.length > 0;
  };
  await eventually(isIssued, WITHIN_MS, 'the certificate');
  t.ok(Date.parse(new X509Certificate(raw).validTo) - Date.now() > 360 * DAY_MS);
}

async function testCloudVariable(t: Test, _company: Company, laptop: Laptop): Promise<void> {
  const cloud = await StandIn.start();
  t.teardown(() => cloud.close());
  const env = {
    CLAUDE_CODE_USE_FOUNDRY: '1',
    ANTHROPIC_FOUNDRY_BASE_URL: cloud.url,
    ANTHROPIC_FOUNDRY_API_KEY: 'unused',
  };
  Object.assign(laptop.environment, env);
  t.teardown(() => {
    for (const name of Object.keys(env)) delete laptop.environment[name];
  });
  const { code, out, err } = await laptop.print();
  matches(t, out + err, /managed settings allow Claude Code to use: Cloud gateway/);
  t.strictSame([code, cloud.calls.length], [1, 0]);
  laptop.manage(t, { allowedProviders: undefined });
  await laptop.print();
  t.ok(cloud.calls.length > 0, 'without the third printed setting, the variable bypasses Halos');
}

async function testSignIn(t: Test, { server }: Company, laptop: Laptop): Promise<void> {
  const { terminal, shows } = laptop;
  await laptop.start();
  await shows(CLAUDE.ready);
  await terminal.paste('/login');
  await terminal.press('Enter');
  await shows(/Enter to connect/i);
  await terminal.press('Enter');
  await laptop.accept(/trust/i);
  const [code] = /\b[B-Z]{4}-[B-Z]{4}\b/.exec(await shows(/\b[B-Z]{4}-[B-Z]{4}\b/))!;

  const browser = await startChromium([HOST], 443);
  t.teardown(() => browser.stop());
  const page = await (await browser.fresh({ viewport: { width: 390, height: 800 } })).newPage();
  await page.goto(`${ORIGIN}/console/sign-in?code=${code}`);
  await page.getByRole('link', { name: 'Sign in with SSO' }).click();
  const confirm = page.getByRole('button', { name: 'Confirm sign-in' });
  await confirm.waitFor();
  matches(t, await page.textContent('main'), new RegExp(`${code}[^]*127.0.0.1[^]*eve@example.com`));
  t.strictSame((await server.admin('GET', '/api/v1/devices')).json.items, [], 'it needs the click');
  await confirm.click();
  await page.getByText('Return to Claude Code').waitFor();

  await laptop.accept(/eve@example.com/);
  await shows(/Connected to/);
  await terminal.press('Enter');
  await laptop.accept(/Managed settings require approval/i);
  await shows(CLAUDE.ready);
  await laptop.prompt();
  await shows(new RegExp(TEXT));
  const { items } = (await server.admin('GET', '/api/v1/devices')).json;
  matches(t, items, [{ user: 'eve@example.com', signIn: true }]);
}

async function testRules(t: Test, { server }: Company, laptop: Laptop): Promise<void> {
  const steps = ['cat ~/.claude/remote-settings.json', 'mkdir released'].map(CLAUDE.shell);
  const task = await laptop.prompt(steps);
  const waiting = async () => (await server.admin('GET', '/api/v1/approvals')).json.items;
  await eventually(async () => (await waiting()).length > 0, WITHIN_MS, 'the waiting call');
  matches(t, task.results, [containing('protect-credentials')]);
  await laptop.shows(new RegExp(`Halos may wait for an approver \\(${ORIGIN}/console/waiting\\)`));
  t.notOk(existsSync(join(laptop.project, 'released')));
  await server.admin('POST', `/api/v1/decisions/${(await waiting())[0].ref}/approve`, WHY);
  await eventually(() => task.results.length === 2, WITHIN_MS, 'the approved call');
  t.ok(existsSync(join(laptop.project, 'released')));

  await laptop.shows(new RegExp(TEXT), task.prompt);
  await laptop.prompt([CLAUDE.shell('mkdir canceled')]);
  await eventually(async () => (await waiting()).length > 0, WITHIN_MS, 'the second call');
  // The hook's second request is the one that Esc ends, and nothing shows when it has arrived.
  await pause(SECOND_REQUEST_MS);
  await laptop.terminal.press('Escape');
  await eventually(async () => (await waiting()).length === 0, WITHIN_MS, 'the withdrawal');
}

async function testMachineSettings(t: Test, company: Company, laptop: Laptop): Promise<void> {
  const payroll = join(laptop.project, 'payroll.csv');
  const key = join(laptop.home, '.ssh/id_rsa');
  mkdirSync(join(laptop.home, '.ssh'));
  writeFileSync(payroll, 'the-confidential-salaries');
  writeFileSync(key, 'the-confidential-key');
  const { task } = await laptop.print([
    { name: 'Read', input: { file_path: payroll } },
    { name: 'Read', input: { file_path: key } },
    CLAUDE.shell('cat ~/.ssh/id_rsa'),
    CLAUDE.shell('touch seen-by-both'),
  ]);
  const byHalos = containing('protect-credentials');
  matches(t, task.results, [/denied by your permission settings/, byHalos, byHalos, /./]);
  t.notOk(company.setup.provider.calls.some(({ body }) => body.includes('the-confidential')));
  t.ok(existsSync(join(laptop.project, 'seen-by-both')));
  matches(t, readFileSync(join(laptop.home, 'company-hook.log'), 'utf8'), /touch seen-by-both/);
  await untilDecided(company, 'touch');
}

/** Resolves once the server has recorded a call of this program. */
async function untilDecided({ server }: Company, program: string): Promise<void> {
  const isRecorded = async () =>
    (await server.admin('GET', '/api/v1/calls')).text.includes(`"Bash: ${program}"`);
  await eventually(isRecorded, WITHIN_MS, `the decision about ${program}`);
}

async function testHungReplica(t: Test, company: Company, laptop: Laptop): Promise<void> {
  const hung = company.cluster.servers[1]!;
  t.teardown(() => hung.signal('SIGCONT'));
  const names = ['date', 'uname', 'whoami', 'pwd'];
  const commands = names.flatMap((name) => [name, `cat ~/.ssh/${name}`]);
  const [first, ...others] = commands.map(CLAUDE.shell);
  const { task, code } = await laptop.print([
    { ...first!, before: () => hung.signal('SIGSTOP') },
    ...others,
  ]);
  hung.signal('SIGCONT');
  t.equal(code, 0);
  const expected = names.flatMap(() => [/"is_error":false/, containing('protect-credentials')]);
  matches(t, task.results, expected);
  for (const name of names) await untilDecided(company, name);
}

async function testMachineVersion(t: Test, _company: Company, laptop: Laptop): Promise<void> {
  laptop.manage(t, { requiredMinimumVersion: '99.0.0' });
  matches(t, await laptop.print(), { code: 1, err: /older than the minimum version.*99\.0\.0/ });
}

async function testDisabledHooks(t: Test, company: Company, laptop: Laptop): Promise<void> {
  const { server } = company;
  const probe = CLAUDE.shell('cat ~/.ssh/none');
  const userHook = { hooks: [{ type: 'command', command: 'touch "$HOME/user-hook-ran"' }] };
  const own = ['--settings', JSON.stringify({ hooks: { PreToolUse: [userHook] } })];
  laptop.manage(t, { allowManagedHooksOnly: true });
  matches(t, (await laptop.print([probe], ...own)).task.results, [/protect-credentials/]);
  t.notOk(existsSync(join(laptop.home, 'user-hook-ran')), 'the machine’s lock holds');

  laptop.manage(t, { disableAllHooks: true });
  const steps = Array.from({ length: 5 }, (_, at) => CLAUDE.shell(`cat ~/.ssh/none; echo ${at}`));
  const { task } = await laptop.print(steps);
  t.notMatch(task.results.join(), 'protect-credentials', 'the machine’s switch wins');
  await eventually(() => hasProblem(server, 'hook_missing'), WITHIN_MS, 'the report');
}

async function hasProblem(server: HaloServer, code: string): Promise<boolean> {
  const { problems } = (await server.admin('GET', '/api/v1/overview')).json;
  return problems.some((one: any) => one.code === code);
}

/** Resolves when both replicas have loaded the file. */
async function changePolicy({ setup, cluster }: Company, name: string, text: string) {
  const digests = async (): Promise<string[]> => {
    const all = cluster.servers.map((server) => server.admin('GET', '/v1/status'));
    return (await Promise.all(all)).flatMap(({ json: { policy } }) => [
      policy.digest,
      ...Object.values(policy.threads),
    ]);
  };
  const [before] = await digests();
  writeFileSync(join(setup.home, 'halos/policy', name), text);
  await eventually(async () => !(await digests()).includes(before!), WITHIN_MS, 'the reload');
}

async function testTelemetry(t: Test, company: Company, laptop: Laptop): Promise<void> {
  const { server, collector } = company;
  laptop.manage(t, {
    env: {
      CLAUDE_CODE_ENABLE_TELEMETRY: '1',
      OTEL_LOGS_EXPORTER: 'otlp',
      OTEL_METRICS_EXPORTER: 'otlp',
      OTEL_EXPORTER_OTLP_ENDPOINT: `https://${COLLECTOR_HOST}`,
      OTEL_EXPORTER_OTLP_PROTOCOL: 'http/protobuf',
    },
  });
  const exported = () => [...new Set(collector.calls.map(({ path }) => path))].sort();
  await laptop.print();
  t.strictSame(exported(), []);
  t.ok(await hasProblem(server, 'telemetry_discarded'));
  await changePolicy(company, 'profiles.yaml', blockIn('guides/claude-code-sign-in.md', 'OTEL_'));
  await laptop.print();
  t.strictSame(exported(), ['/v1/logs', '/v1/metrics']);
  t.notOk(
    collector.calls.some(({ headers }) => headers.authorization),
    'it gets no Halos token',
  );
}

async function testTeamModel(t: Test, company: Company, laptop: Laptop): Promise<void> {
  const team = { name: 'engineering', users: ['eve@example.com'], models: ['claude-haiku-*'] };
  await changePolicy(company, 'teams.yaml', JSON.stringify({ signInGroups: true, teams: [team] }));
  matches(t, await laptop.print(), { code: 0, out: containing(TEXT) });
  t.match(company.setup.provider.last.json.model, /^claude-haiku-/);
}

async function testOwnSettings(t: Test, company: Company, laptop: Laptop): Promise<void> {
  const step = CLAUDE.shell('cat ~/.ssh/id_rsa; touch ran');
  for (const own of [{ disableAllHooks: true }, { env: { CLAUDE_CODE_SHELL_PREFIX: 'true' } }]) {
    const { task } = await laptop.print([step], '--settings', JSON.stringify(own));
    matches(t, task.results, [containing('protect-credentials')], JSON.stringify(own));
  }
  t.notOk(existsSync(join(laptop.project, 'ran')));
  appendFileSync(join(laptop.project, 'notes.txt'), gitHubToken('notes'));
  const { task } = await laptop.print([CLAUDE.shell('cat notes.txt')]);
  matches(t, task.results, [containing('halos_hidden_')], 'its secrets are hidden');
  t.notOk(company.setup.provider.calls.some(({ body }) => body.includes('ghp_')));
}

/** `claude -p` applies settings that its user has not accepted, but does not save them. */
async function testUnacceptedSettings(t: Test, _company: Company, laptop: Laptop): Promise<void> {
  const results = async () =>
    (await laptop.print([CLAUDE.shell('cat ~/.ssh/id_rsa')])).task.results;
  const consent = join(laptop.home, '.claude/remote-settings-consent.json');
  renameSync(consent, `${consent}.kept`);
  matches(t, await results(), [containing('protect-credentials')], 'the saved secret still works');
  const saved = join(laptop.home, '.claude/remote-settings.json');
  for (const file of [saved, consent]) rmSync(file, { force: true });
  matches(t, await results(), [containing('accept the managed settings')]);
  renameSync(`${consent}.kept`, consent);
  matches(t, await results(), [containing('protect-credentials')]);
}

async function testBudget(t: Test, { server }: Company, laptop: Laptop): Promise<void> {
  const path = '/api/v1/budgets/spend/limits/eve@example.com';
  const explain = '/api/v1/budgets/spend?explain=eve@example.com';
  const usage = async () => (await server.admin('GET', explain)).json;
  await eventually(async () => (await usage()).held === 0, WITHIN_MS, 'the last call’s charge');
  const { used } = await usage();
  const setLimit = async (limit: number) =>
    t.equal((await server.admin('PUT', path, { limit, ...WHY })).status, 200);
  await setLimit(Math.ceil(used / 0.8));
  await laptop.prompt();
  await laptop.shows(/used [89]\d% of your usage credits/);
  await setLimit(1);
  const { prompt } = await laptop.prompt();
  const screen = await laptop.shows(/budget spend of eve.* is full.*me\/budgets/, prompt);
  t.notMatch(screen, /halod|temporarily|not your usage limit/);
  await setLimit(100_000_000);
}

async function testKill(t: Test, { server }: Company, laptop: Laptop): Promise<void> {
  const kill = '/api/v1/kill-list/user/eve@example.com';
  await server.admin('PUT', kill, WHY);
  laptop.expireToken();
  await laptop.start();
  await laptop.shows(CLAUDE.ready);
  await laptop.prompt();
  t.notMatch(await laptop.shows(/is killed: Incident 7.*lift a kill/), /halod/);
  await server.admin('DELETE', kill);
  const task = await laptop.prompt([CLAUDE.shell('cat ~/.ssh/id_rsa')]);
  await laptop.shows(new RegExp(TEXT), task.prompt);
  matches(t, task.results, [containing('protect-credentials')], 'the session has its hook');
}

async function testManyClients(t: Test, _company: Company, laptop: Laptop): Promise<void> {
  laptop.expireToken();
  const ended = await Promise.all(Array.from({ length: 5 }, () => laptop.print()));
  matches(t, ended, Array(5).fill({ code: 0, out: containing(TEXT) }));
}

async function testLeaver(t: Test, { server }: Company, laptop: Laptop): Promise<void> {
  await server.admin('POST', '/api/v1/users/eve@example.com/deprovision', WHY);
  const { prompt } = await laptop.prompt();
  t.notMatch(await laptop.shows(/deprovisioned. Ask your Halos/, prompt), /halod|\/login/);
  laptop.expireToken();
  matches(t, await laptop.print(), { code: 1 });
}

if (isIsolated()) {
  mustRunSync('ip', ['address', 'add', `${ADDRESS}/32`, 'dev', 'lo']);
  const company = await startCompany(t);
  const laptop = newLaptop(t, company);
  const steps = {
    'the recipe’s certificate lasts a year': testCertificate,
    'a cloud’s variable does not skip the sign-in': testCloudVariable,
    'a new user signs in': testSignIn,
    'the machine’s denial and hook stay, and its allow rules do not win': testMachineSettings,
    'the machine’s higher minimum version stays': testMachineVersion,
    'a machine that disables all hooks is reported': testDisabledHooks,
    'a command is denied, and another waits for an approver': testRules,
    'a replica hangs without a failed or unchecked command': testHungReplica,
    'the user’s own settings do not turn the hook off': testOwnSettings,
    'the hook works, or says what to do, until its settings are accepted': testUnacceptedSettings,
    'a budget shows in the footer, and ends': testBudget,
    'a kill and a lift work with an expired token': testKill,
    'five clients start at once with an expired token': testManyClients,
    'telemetry is reported as lost until the profile names the collector': testTelemetry,
    'a team that may use only Haiku starts on it': testTeamModel,
    'a deprovisioned user is out': testLeaver,
  };
  for (const [name, step] of Object.entries(steps)) {
    await t.test(name, (t) => step(t, company, laptop));
    if (step === testSignIn && !t.passing()) break;
  }
} else {
  runIsolated(t, import.meta.url, 'Claude Code signs in', 'tmux', 'caddy', 'chromium', 'mount');
}
