/** Agents that keep each other busy stop near the cap, and whatever a user types then passes. */

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import type { CallRecord } from '#client/calls/call-record.js';
import { WITHIN_MS } from '../../fixtures/gateway/site.js';
import type { ProviderCall } from '../../fixtures/gateway/stand-in.js';
import { respondWithStep, type Step } from '../../fixtures/hooks/scripted-model.js';
import { Terminal } from '../../fixtures/hooks/terminal.js';
import { eventually, pause } from '../../fixtures/programs/halo-server.js';
import {
  CLIENTS,
  type Client,
  isIsolated,
  OFFLINE,
  runIsolated,
  Workstation,
} from './fixtures/workstation.js';

const CALLS_MAX = 8;
const BUDGETS = `budgets:\n  - {name: prompt, per: prompt, unit: requests, limit: ${CALLS_MAX}}`;
/** A call takes about a second to count, so a real model's duration keeps the excess small. */
const RESPONSE_MS = 400;
const RUNAWAY_MS = 3 * WITHIN_MS;
const SENDER = /from-name="(\w+)"|teammate_id="([\w-]+)"/;

/** A client behind the gateway, with a model that answers every message of another agent. */
class Desk {
  /** How many calls have reached the provider, without titles and recaps. */
  private received = 0;
  private isChatty = true;

  constructor(readonly station: Workstation) {
    station.setup.provider.onCall = (call) => void this.respond(call);
  }

  static async start(t: Test, client: Client): Promise<Desk> {
    const station = await Workstation.start(t, client);
    station.edit(t, 'policy/budgets.yaml', () => BUDGETS);
    const isLoaded = async () =>
      (await station.setup.admin('GET', '/budgets/prompt')).budget.limit === CALLS_MAX;
    await eventually(isLoaded, WITHIN_MS, 'the cap');
    return new Desk(station);
  }

  /** Resolves when a call with `expected` has reached the provider. */
  async type(text: string, expected = text): Promise<void> {
    const { terminal, setup } = this.station;
    const before = setup.provider.calls.length;
    await terminal.paste(text);
    // A client that is busy or still starting can drop the key.
    const hasPassed = async () => {
      const calls = setup.provider.calls.slice(before);
      if (calls.some(({ body }) => body.includes(expected))) return true;
      await terminal.press('Enter');
      await pause(RESPONSE_MS);
      return false;
    };
    await eventually(hasPassed, WITHIN_MS, `a call for ${text}`);
  }

  /** Returns the number of calls from this message until a new prompt is stopped. */
  async runAway(text: string, expected?: string): Promise<number> {
    const before = this.received;
    // The agents of an earlier prompt can still be denied.
    const earlier = new Set((await this.records()).map(({ promptId }) => promptId));
    const isStopped = (record: CallRecord): boolean =>
      !earlier.has(record.promptId) && JSON.stringify(record).includes('prompt_cap_reached');
    this.isChatty = true;
    await this.type(text, expected);
    await eventually(async () => (await this.records()).some(isStopped), RUNAWAY_MS, 'the cap');
    this.isChatty = false;
    return this.received - before;
  }

  private async records(): Promise<CallRecord[]> {
    return (await this.station.setup.admin('GET', '/calls?limit=500')).items;
  }

  private async respond(call: ProviderCall): Promise<void> {
    if (call.headers['x-claude-code-request-class'] === 'auxiliary') return call.finish();
    this.received += 1;
    const count = this.received;
    await pause(RESPONSE_MS);
    const content = call.json.messages?.findLast(({ role }: any) => role === 'user').content ?? '';
    const text =
      typeof content === 'string' ? content : content.map(({ text }: any) => text).join();
    const step = this.isChatty ? stepAfter(text, count) : undefined;
    if (step === undefined) call.finish();
    else respondWithStep(call, step, `call_${count}`);
  }
}

function stepAfter(text: string, count: number): Step | undefined {
  if (text.endsWith('Start a team'))
    return { name: 'Agent', input: { name: 'mate', description: 'Help', prompt: 'Report back.' } };
  const [, session, teammate] = SENDER.exec(text) ?? [];
  const to = text.endsWith('Talk to beta') ? 'beta' : (session ?? teammate);
  if (to === undefined) return undefined;
  return { name: 'SendMessage', input: { to, summary: 'Next', message: `Your turn, ${count}.` } };
}

/** Each session has a cap of its own. */
function checkNearCap(t: Test, calls: number, sessions: number): void {
  t.ok(calls >= CALLS_MAX && calls <= sessions * (CALLS_MAX + 6), `stopped after ${calls} calls`);
}

async function startClaudeCode(terminal: Terminal, client: Client, name: string): Promise<void> {
  const teams = 'CLAUDE_CODE_EXPERIMENTAL_AGENT_TEAMS=1';
  await terminal.start('env', [teams, client.program, '--name', name, ...client.args]);
  await terminal.waitFor((text) => client.ready.test(text), RUNAWAY_MS);
}

async function testClaudeCode(t: Test, client: Client): Promise<void> {
  const desk = await Desk.start(t, client);
  const { setup, terminal } = desk.station;
  const commands = join(setup.home, '.claude/commands');
  for (const path of [commands, join(setup.home, 'beta')]) mkdirSync(path, { recursive: true });
  writeFileSync(
    join(commands, 'audit.md'),
    '---\ndescription: Audit\ncontext: fork\n---\nAudit it all',
  );
  const beta = new Terminal(join(setup.home, 'beta'), { ...setup.environment, ...OFFLINE });
  t.teardown(() => beta.close());
  await startClaudeCode(terminal, client, 'alpha');
  await startClaudeCode(beta, client, 'beta');

  checkNearCap(t, await desk.runAway('Talk to beta'), 2);
  await beta.close();
  checkNearCap(t, await desk.runAway('Start a team'), 1);
  // Neither of these has a prompt ID, and neither opens a cap for the team.
  await desk.type('/btw Is this a side question', 'Is this a side question');
  await terminal.press('Escape');
  await terminal.waitFor((text) => !/Esc to close/i.test(text), WITHIN_MS);
  await desk.type('/audit', 'Audit it all');
  checkNearCap(t, await desk.runAway('@mate Pick it up again', 'Pick it up again'), 1);
  await desk.type('/compact', 'Respond with TEXT ONLY');
  await desk.type('A typed prompt passes');
}

async function testCodex(t: Test, client: Client): Promise<void> {
  const desk = await Desk.start(t, client);
  await desk.station.restart();
  checkNearCap(t, await desk.runAway('/goal Keep going', 'Keep going'), 1);
  checkNearCap(t, await desk.runAway('/goal resume', 'Keep going'), 1);
  await desk.type('A typed prompt passes');
}

if (isIsolated()) {
  for (const client of CLIENTS.filter(({ name }) => name === (process.argv[3] ?? name))) {
    await t.test(client.name, (t) =>
      (client.name === 'codex' ? testCodex : testClaudeCode)(t, client),
    );
  }
} else {
  runIsolated(t, import.meta.url, 'turns that no user started reach the cap', 'tmux', 'caddy');
}
