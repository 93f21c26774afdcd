/** Each real coding agent, in a terminal, warns of a tool call that an outage has allowed. */
import { appendFileSync } from 'node:fs';
import t from 'tap';
import { CODING_AGENTS, type CodingAgent } from '#coding-agents/names.js';
import { HOOK_PARTS } from '#coding-agents/registry/hook.js';
import { CLIENTS, isIsolated, runIsolated } from '../apps/gateway/fixtures/workstation.js';
import { TEXT } from '../fixtures/gateway/replies.js';
import { WITHIN_MS } from '../fixtures/gateway/site.js';
import type { Step } from '../fixtures/hooks/scripted-model.js';
import { Terminal } from '../fixtures/hooks/terminal.js';
import { containing, matches } from '../fixtures/match.js';
import { eventually } from '../fixtures/programs/halo-server.js';
import { Desk } from './fixtures/desk.js';
import { REAL_CLIENTS } from './fixtures/real-clients.js';

const WITH_CALL = /Halos is unavailable, so tool calls run unchecked/;
const WITH_PROMPT = /Some tool calls ran unchecked while Halos was unavailable/;
const BUSY = /esc (to )?interrupt/i;
const START_MS = 90_000;

/** The arguments of a session in a terminal, and what it shows once it accepts a prompt. */
const SESSIONS: Record<CodingAgent, { args: readonly string[]; ready: RegExp }> = {
  'claude-code': CLIENTS[0]!,
  codex: CLIENTS[1]!,
  copilot: { args: ['--allow-all'], ready: /\? help|\/ commands/ },
  opencode: { args: [], ready: /Ask anything/ },
};

/** Skips the questions of each agent's first start. */
function trustHome(desk: Desk): void {
  const { home } = desk.setup;
  if (desk.name === 'claude-code') {
    const projects = { [home]: { hasTrustDialogAccepted: true } };
    desk.write('.claude.json', JSON.stringify({ hasCompletedOnboarding: true, projects }));
  } else if (desk.name === 'codex') {
    const project = `\n[projects.${JSON.stringify(home)}]\ntrust_level = "trusted"\n`;
    appendFileSync(desk.path('.codex/config.toml'), project);
  } else if (desk.name === 'copilot') {
    desk.write('.copilot/config.json', JSON.stringify({ trustedFolders: [home] }));
  }
}

if (isIsolated()) {
  for (const name of CODING_AGENTS.filter((one) => one === (process.argv[3] ?? one))) {
    await t.test(name, async (t) => {
      const client = REAL_CLIENTS[name];
      const desk = await Desk.start(t, { title: name, name, client });
      const { setup } = desk;
      setup.edit('halos/policy/halos.yaml', (text) => text.replace('auto #', 'allow #'));
      const learnsSetting = async (): Promise<boolean> => {
        await desk.run([client.shell('true')]);
        return desk.has('.halod/hook-allows-outage');
      };
      await eventually(learnsSetting, START_MS, 'onOutage: allow');
      trustHome(desk);

      // Codex shows no message of a hook whose shell prints a greeting.
      const terminal = new Terminal(setup.home, { ...setup.environment, BASH_ENV: undefined });
      t.teardown(() => terminal.close());
      const { args, ready } = SESSIONS[name];
      await terminal.start('sh', desk.inShell(client.program!, args));
      matches(t, await terminal.waitFor((text) => ready.test(text), START_MS), ready);
      desk.proxy.goSilent();
      /** Returns the screen below the prompt, when the turn has ended. */
      const send = async (steps: readonly Step[]): Promise<string> => {
        const { prompt } = desk.model.task(steps);
        await terminal.paste(prompt);
        await terminal.waitFor((text) => text !== '', WITHIN_MS, prompt);
        await terminal.press('Enter');
        const hasEnded = (text: string): boolean => text.includes(TEXT) && !BUSY.test(text);
        const screen = await terminal.waitFor(hasEnded, 2 * WITHIN_MS, prompt);
        t.comment(screen);
        matches(t, screen, containing(TEXT));
        return screen;
      };
      const screen = await send([client.shell('./terraform apply')]);
      if (HOOK_PARTS[name].showsCallNotices) matches(t, screen, WITH_CALL);
      else matches(t, await send([]), WITH_PROMPT);
      t.ok(desk.has('terraform-ran'));

      desk.proxy.heal();
      await setup.run('halod', 'run', '--once');
      const { items } = await setup.admin('GET', '/fleet/devices');
      matches(t, items, [{ unchecked: { calls: 1 } }]);
    });
  }
} else runIsolated(t, import.meta.url, 'every agent shows the warning', 'tmux');
