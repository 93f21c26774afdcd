/**
 * What a user of the real Claude Code and Codex sees of budgets: a warning, the cap on a runaway
 * sub-agent, a spent budget, and a lead's approval.
 */
import t, { type Test } from 'tap';
import { TEXT } from '../../fixtures/gateway/replies.js';
import { WITHIN_MS } from '../../fixtures/gateway/site.js';
import { ScriptedModel, type Step } from '../../fixtures/hooks/scripted-model.js';
import { matches } from '../../fixtures/match.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import {
  CLIENTS,
  type Client,
  isIsolated,
  runIsolated,
  Workstation,
} from './fixtures/workstation.js';

const BUSY = /esc to interrupt|retrying in/i;
/** The cap allows 8 calls of the scripted model, and the loop would make this many. */
const LOOP_STEPS = 200;
const BUDGETS = `budgets:
  - {name: spend, per: user, unit: microusd, period: day, limit: $100, leadsMayAdd: $50}
  - {name: prompt, per: prompt, unit: tokens, limit: 960}`;

/** The steps with which the main agent hands a task to a sub-agent, and waits for it. */
const DELEGATE: Record<Client['name'], (task: string) => Step[]> = {
  'claude-code': (prompt) => [
    { name: 'Agent', input: { description: 'A loop', prompt, run_in_background: false } },
  ],
  codex: (message) => [
    {
      name: 'spawn_agent',
      namespace: 'collaboration',
      input: { task_name: 'loop', message, fork_turns: 'none' },
    },
    { name: 'wait_agent', namespace: 'collaboration', input: { timeout_ms: 120_000 } },
  ],
};

async function approveAsLead({ setup }: Workstation): Promise<void> {
  const { url } = setup.ready;
  const link = await setup.admin('POST', '/login-links', { user: 'lea' });
  const opened = await fetch(link.url, { method: 'POST', redirect: 'manual' });
  const cookie = opened.headers.getSetCookie().map((one) => one.split(';')[0]);
  const headers = {
    cookie: cookie.join('; '),
    'content-type': 'application/json',
    'sec-fetch-site': 'same-origin',
  };
  const team = `${url}/api/v1/me/teams/engineering`;
  const { requests } = (await (await fetch(team, { headers })).json()) as any;
  const approval = { method: 'POST', headers, body: '{"reason":"Planned work"}' };
  const response = await fetch(`${team}/requests/${requests[0].id}/approve`, approval);
  if (!response.ok) throw new Error(await response.text());
}

async function testClient(t: Test, client: Client): Promise<void> {
  const station = await Workstation.start(t, client);
  const { setup, terminal } = station;
  station.edit(t, 'policy/teams.yaml', (text) => text.replace('leads: []', 'leads: [lea]'));
  station.edit(t, 'policy/budgets.yaml', () => BUDGETS);
  const isLoaded = async () => (await setup.admin('GET', '/budgets/prompt')).budget.limit === 960;
  await eventually(isLoaded, WITHIN_MS, 'the budgets');
  const model = new ScriptedModel(setup.provider);
  const spend = (dollars: number) =>
    setup.admin('POST', '/budgets/spend/adjust', {
      subject: 'ann',
      amount: dollars * 1e6,
      reason: 'a test',
    });

  /**
   * Returns the screen below the prompt, once it shows that text and the client is idle. A long
   * turn pushes its prompt off the screen, so all of that counts.
   */
  const send = async (steps: readonly Step[], shows: RegExp, isLong = false) => {
    const { prompt } = model.task(steps);
    await terminal.paste(prompt);
    await terminal.waitFor((text) => text !== '', WITHIN_MS, prompt);
    await terminal.press('Enter');
    const hasStarted = (text: string) => shows.test(text) || BUSY.test(text);
    // A client that is still starting keeps the prompt, but drops the key.
    if (!hasStarted(await terminal.waitFor(hasStarted, 5_000, prompt)))
      await terminal.press('Enter');
    const text = await terminal.waitFor(
      (one) => shows.test(one) && !BUSY.test(one),
      isLong ? 4 * WITHIN_MS : WITHIN_MS,
      isLong ? '' : prompt,
    );
    t.comment(text.slice(0, 900));
    return text;
  };
  const WORKS = new RegExp(TEXT);
  await station.restart();
  matches(t, await send([], WORKS), WORKS);

  await spend(82);
  // On a busy machine, the hook's response is too late for the first prompt.
  const warned = (await send([], WORKS)) + (await send([], WORKS)) + (await send([], WORKS));
  const warnings = warned.match(/Halos: Your budget “spend” is 82% used: .{50,90}me\/budgets/g);
  t.equal(warnings?.length, 1, 'one warning');
  if (client.name === 'codex') matches(t, warned, /daily limit: 18% left/);
  t.notMatch(setup.provider.last.body.toString(), /82% used/, 'the model does not read it');

  const loop = model.task(Array(LOOP_STEPS).fill(client.shell('true')));
  // Below a sub-agent's failure, the main agent must be stopped too.
  const capped = /[■∷●⎿] (API Error: [^·]*· )?Halos stopped this prompt: .* Send a new message/;
  matches(t, await send(DELEGATE[client.name](loop.prompt), capped, true), capped);
  const steps = loop.results.length;
  t.ok(steps >= 4 && steps < LOOP_STEPS / 4, `the sub-agent made ${steps} steps`);
  matches(t, await send([], WORKS), WORKS, 'the next message continues');
  if (client.name === 'codex') {
    const before = setup.provider.calls.length;
    await terminal.paste('/goal Keep going');
    await terminal.press('Enter');
    // The previous denial can still be on the screen, but not below the last response.
    const endOf = (text: string): string => text.slice(text.lastIndexOf(TEXT));
    const stopped = await terminal.waitFor((text) => capped.test(endOf(text)), WITHIN_MS);
    matches(t, endOf(stopped), capped, 'a goal is capped too');
    t.ok(setup.provider.calls.length - before < LOOP_STEPS / 4);
    await station.restart();
  }

  await spend(20);
  const full = /The budget spend of ann is full.*halod budget request.*console\/me\/budgets/;
  matches(t, await send([], full), full);
  await setup.must('halod', 'budget', 'request', '50', '--reason', 'A migration');
  await approveAsLead(station);
  matches(t, await send([], WORKS), WORKS, 'the session continues after the approval');
}

if (isIsolated()) {
  for (const client of CLIENTS.filter(({ name }) => name === (process.argv[3] ?? name))) {
    await t.test(client.name, (t) => testClient(t, client));
  }
} else {
  runIsolated(t, import.meta.url, 'both clients show budgets and their caps', 'tmux', 'caddy');
}
