import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { TEXT } from '../../fixtures/gateway/replies.js';
import { WITHIN_MS } from '../../fixtures/gateway/site.js';
import { ScriptedModel, type Step } from '../../fixtures/hooks/scripted-model.js';
import { startChromium } from '../../fixtures/http/chromium.js';
import { ConsoleTab } from '../../fixtures/http/console-tab.js';
import { containing, matches } from '../../fixtures/match.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import {
  CLIENTS,
  type Client,
  isIsolated,
  OFFLINE,
  runIsolated,
  Workstation,
} from '../gateway/fixtures/workstation.js';

const MODES = ['default', 'acceptEdits', 'plan', 'auto', 'dontAsk', 'bypassPermissions'];
const PUSH = './git push --force';
const APPLY = './terraform apply';
const LINK = /http\S+\/console(\/confirm\/ev_[\w-]+)/;
const BUSY = /esc to interrupt/i;

async function prepare(t: Test, client: Client) {
  const station = await Workstation.start(t, client);
  const { setup, terminal } = station;
  for (const program of ['terraform', 'git']) {
    writeFileSync(join(setup.home, program), '#!/bin/sh\ntouch "$HOME/ran"\n', { mode: 0o700 });
  }
  setup.edit('halos/policy/halos.yaml', (text) => text.replace('mode: observe', 'mode: enforce'));
  const { credential } = JSON.parse(setup.read('.halod/device.json'));
  const isEnforced = async (): Promise<boolean> => {
    const headers = { authorization: `Bearer ${credential}` };
    const response = await fetch(`${station.url}/api/v1/hooks`, { headers });
    return (await response.text()).includes('enforce');
  };
  await eventually(isEnforced, WITHIN_MS, 'enforce mode');
  const model = new ScriptedModel(setup.provider);
  const chromium = await startChromium([], 0);
  t.teardown(() => chromium.stop());
  const tab = await ConsoleTab.open(chromium, station.url);
  await tab.useLink((await setup.admin('POST', '/login-links', { user: 'ann' })).url);

  /** Returns the screen below the prompt, once it matches. */
  const send = async (step: Step, shows: RegExp): Promise<string> => {
    await terminal.waitFor((text) => !BUSY.test(text), WITHIN_MS);
    const { prompt } = model.task([step]);
    await terminal.paste(prompt);
    await terminal.waitFor((text) => text !== '', WITHIN_MS, prompt);
    await terminal.press('Enter');
    const isShown = (text: string): boolean => shows.test(text);
    const isStarted = (text: string): boolean => isShown(text) || BUSY.test(text);
    // A client that is still starting keeps the prompt, but drops the key.
    if (!isStarted(await terminal.waitFor(isStarted, 5_000, prompt))) await terminal.press('Enter');
    return terminal.waitFor(isShown, 2 * WITHIN_MS, prompt);
  };
  /** Whether a script has run since the last call. */
  const hasRun = (): boolean => {
    const exists = existsSync(join(setup.home, 'ran'));
    rmSync(join(setup.home, 'ran'), { force: true });
    return exists;
  };
  const confirm = async (denial: string): Promise<void> => {
    await tab.load(LINK.exec(denial)?.[1] ?? '');
    await tab.sees(PUSH);
    t.strictSame(await tab.accessibilityFindings(), []);
    await tab.act('Allow once');
    await tab.sees('Tell the agent to repeat the call');
  };
  return { station, model, tab, send, hasRun, confirm };
}

type Scene = Awaited<ReturnType<typeof prepare>>;

async function testClaudeCodeModes(t: Test, scene: Scene): Promise<void> {
  const { station, model, send, hasRun, confirm } = scene;
  const { setup, terminal, client } = station;
  // Without these, the bypass mode starts with a warning, and not at all as root.
  const settings = ['--settings', '{"skipDangerousModePermissionPrompt": true}'];
  const argsOf = (mode: string) => [
    ...settings,
    '--permission-mode',
    mode,
    '--allowedTools',
    'Bash',
  ];
  const print = async (mode: string): Promise<string> => {
    const { prompt, results } = model.task([client.shell(PUSH)]);
    await setup.spawn(client.program, ['-p', prompt, ...argsOf(mode)], {
      ...OFFLINE,
      IS_SANDBOX: '1',
    });
    return results.join();
  };
  for (const mode of MODES) {
    await terminal.start('IS_SANDBOX=1', [client.program, ...argsOf(mode)]);
    await terminal.waitFor((text) => client.ready.test(text), 2 * WITHIN_MS);
    const question = /Halos asks you to confirm this call.*Do you want to proceed/;
    matches(t, await send(client.shell(PUSH), question), question, `${mode} asks`);
    matches(t, await print(mode), LINK, `${mode} with -p has a link`);
    t.notOk(hasRun());
  }
  await terminal.press('Enter');
  await eventually(hasRun, WITHIN_MS, 'the confirmed command');
  await confirm(await print('default'));
  await print('default');
  t.ok(hasRun(), 'with -p, a call runs once it is confirmed in the console');
}

async function testCodexLink(t: Test, { station, send, hasRun, confirm }: Scene): Promise<void> {
  const { client, setup } = station;
  const done = new RegExp(TEXT);
  const denial = await send(client.shell(PUSH), done);
  matches(t, denial, LINK);
  t.notOk(hasRun());
  await confirm(denial);
  await send(client.shell(PUSH), done);
  t.ok(hasRun(), 'the confirmed call runs');
  matches(t, await send(client.shell(PUSH), done), LINK);
  t.notOk(hasRun(), 'but only once');

  const workdir = join(setup.home, 'web');
  mkdirSync(workdir);
  const input = `text(await tools.exec_command(${JSON.stringify({ cmd: 'true', workdir })}))`;
  await send({ name: 'exec', input }, done);
  const { items } = await setup.admin('GET', '/audit?kind=decision.made&target=true');
  matches(t, items, [{ data: { context: { directory: workdir, project: setup.home } } }]);
}

async function testApprovals(t: Test, { station, tab, send, hasRun }: Scene): Promise<void> {
  const { client, setup, terminal } = station;
  const pending = async () => (await setup.admin('GET', '/approvals')).items;
  const waitingCall = async (): Promise<string> => {
    const status = /Halos may wait for an approver \(http\S+\/console\/waiting\)/;
    matches(t, await send(client.shell(APPLY), status), status);
    await eventually(async () => (await pending()).length > 0, WITHIN_MS, 'the request');
    await tab.load('/waiting');
    await tab.sees(`In ${setup.home}`);
    return (await pending())[0].ref;
  };
  const untilWithdrawn = (ref: string, cause: string) => {
    const status = async () => (await setup.admin('GET', `/decisions/${ref}`)).approval.status;
    return eventually(async () => (await status()) === 'withdrawn', WITHIN_MS, cause);
  };
  const escaped = await waitingCall();
  t.strictSame(await tab.accessibilityFindings(), []);
  matches(t, await setup.must('halo', 'approvals'), containing(setup.home));
  await terminal.press('Escape');
  await untilWithdrawn(escaped, 'a withdrawal after Escape');

  const closed = await waitingCall();
  await station.restart();
  await untilWithdrawn(closed, 'a withdrawal after the terminal has closed');
  t.notOk(hasRun());

  const approved = await waitingCall();
  if (client.name === 'codex') {
    await terminal.waitFor((text) => text.includes(TEXT), 2 * WITHIN_MS);
    const scratch = join(setup.home, '.halod/hook-scratch');
    const hasExited = () => !readdirSync(scratch).some((name) => name.startsWith('waiting-'));
    await eventually(hasExited, WITHIN_MS, 'the hook to end with its turn');
  }
  await setup.must('halo', 'approve', approved, '--reason', 'A test.');
  if (client.name === 'codex') {
    t.notOk(hasRun(), 'nothing runs after the turn has ended');
    await send(client.shell(APPLY), new RegExp(TEXT));
  }
  await eventually(hasRun, WITHIN_MS, 'the approved command');
}

if (isIsolated()) {
  for (const client of CLIENTS.filter(({ name }) => name === (process.argv[3] ?? name))) {
    await t.test(client.name, async (t) => {
      const scene = await prepare(t, client);
      await scene.station.restart();
      await testApprovals(t, scene);
      await (client.name === 'codex' ? testCodexLink : testClaudeCodeModes)(t, scene);
    });
  }
} else runIsolated(t, import.meta.url, 'both clients pass', 'tmux', 'caddy', 'chromium');
