/** No trial changes a response or an audit record. `SEED` replays a run. */

import t from 'tap';
import { calls } from '#actors/calls/contract.js';
import type { CountTrial } from '#actors/calls/rules/trial-counts.js';
import type { Decided } from '#actors/decisions/contract.js';
import { decide } from '#actors/decisions/decision-flow.js';
import { DecisionsState } from '#actors/decisions/state.js';
import { checkFiles } from '#apps/server/policy/check-files.js';
import { QUEUED_MAX, type Trial, TrialRunner } from '#apps/server/policy/trial-runner.js';
import { RESULTS } from '#coding-agents/hooks/requests.js';
import { openPolicy, type Policy } from '#policy/policy.js';
import { checkTrial } from '#policy/trial.js';
import type { Ask } from '#runtime/actors/contract.js';
import { silentLog } from '#runtime/log/log.js';
import { systemRandom } from '#runtime/random.js';
import { systemClock } from '#runtime/time/clock.js';
import type { StorageEnvironment } from '#storage/writes/actor-parts.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import { evidenceParts, newSigningKeyPem } from '../../fixtures/replicas/chaining-replica.js';
import { onEachBackend } from '../../fixtures/replicas/each-backend.js';
import { Dice } from '../../simulation/dice.js';
import { BASE, deciding, filesOf, hookInput, policyOf, rule } from './fixtures/hook-calls.js';

keepAlive(t);

const SEED = Number(process.env['SEED'] ?? Date.now() % 1_000_000);
t.comment(`seed ${SEED}`);
const dice = new Dice(SEED);

const ROUNDS = 4;
const CALLS = 20;
const PROGRAMS = ['git', 'kubectl', 'unlisted'];
const CONDITIONS = [
  'true',
  'context.args.contains("prod")',
  'principal in User::"ann"',
  // It overflows, so the rule fails to evaluate.
  'context.args.contains("dev") && 9223372036854775807 + 1 > 0',
];

function randomRules(): string {
  return Array.from({ length: dice.whole(2, 5) }, (_, at) => {
    const effect = dice.pick(['forbid', 'approval', 'confirm', 'permit'] as const);
    return rule(`rule-${at}`, effect, dice.pick(PROGRAMS), dice.pick(CONDITIONS));
  }).join('');
}

function randomLine(): string {
  const command = () => `${dice.pick(PROGRAMS)} ${dice.pick(['prod', 'dev', 'get'])}`;
  return Array.from({ length: dice.whole(1, 2) }, command).join('; ');
}

function trialOf(files: Record<string, string>, text: string): Trial {
  const trials = filesOf({ 'own.cedar.trial': text });
  const { summary, proposed } = checkTrial(filesOf(files), trials, checkFiles);
  return { summary, active: policyOf(files), proposed: openPolicy(proposed).policy };
}

function runnerOf(trial: Trial, ask: Ask): TrialRunner {
  const evidence = evidenceParts(newSigningKeyPem(), systemClock, systemRandom).recorder;
  return new TrialRunner(
    { current: async () => trial },
    { ask, evidence, clock: systemClock, log: silentLog },
  );
}

/** Without what differs between any two devices or calls. */
function comparable(value: unknown): string {
  return JSON.stringify(value).replace(
    /ev_[\w-]+|(?:plain|tried)-\d|"(?:hmac|expiresAt)":"[^"]+"/g,
    '',
  );
}

function rankOf(decided: Decided): number {
  const { observed, confirm } = decided.hook!;
  const { decision, reasons } = decided;
  const isAsked = (confirm && decision === 'allow') || reasons[0] === 'confirmation_required';
  return RESULTS.indexOf(observed ?? (isAsked ? 'confirm' : decision));
}

/** What the next replica gets. */
let next: [Policy, TrialRunner?] = [policyOf(BASE)];
const WANTED = {
  actors: ['calls', (environment: StorageEnvironment) => deciding(environment, ...next)],
} as const;

onEachBackend(
  'a trial changes nothing, and predicts its enforcement',
  WANTED,
  async (one, _, t) => {
    const replica = (...given: typeof next) => {
      next = given;
      return one.another();
    };
    for (let round = 0; round < ROUNDS; round += 1) {
      const mode = round === 0 ? 'observe' : 'enforce';
      const settings = `${BASE['halos.yaml']}\nhooks: {mode: ${mode}}`;
      const files = { ...BASE, 'halos.yaml': settings, 'own.cedar': randomRules() };
      const text = randomRules();
      const trial = trialOf(files, text);
      const runner = runnerOf(trial, one.ask);
      await runner.poll(trial.active);
      const tried = await replica(trial.active, runner);
      const plain = await replica(policyOf(files));
      const enforced = await replica(policyOf({ ...files, 'own.cedar': text }));
      const expected = { stricter: 0, looser: 0 };
      for (let call = 0; call < CALLS; call += 1) {
        const user = dice.pick(['ann', 'bob']);
        const line = randomLine();
        // Without a prompt, the result of several commands can hide an approval.
        const canConfirm = line.includes(';') || dice.chance(0.5);
        const input = (device: string) => hookInput(user, line, `${device}-${round}`, canConfirm);
        const [withTrial, without, later] = await Promise.all([
          decide(tried.ask, input('tried')),
          decide(plain.ask, input('plain')),
          decide(enforced.ask, input('enforced')),
        ]);
        t.equal(comparable(withTrial), comparable(without), line);
        if (rankOf(later) > rankOf(without)) expected.stricter += 1;
        if (rankOf(later) < rankOf(without)) expected.looser += 1;
      }
      const counts = () => runner.flush().then(() => one.ask(calls).trialCounts(trial.summary.id));
      await eventually(async () => (await counts())?.calls === CALLS, 30_000, 'the counts');
      const totals = (await counts())!.tallies.filter(({ rule }) => rule === '');
      const found = Object.fromEntries(totals.map(({ direction, calls }) => [direction, calls]));
      t.strictSame({ stricter: 0, looser: 0, ...found }, expected);
      await Promise.all([tried, plain, enforced].map((each) => each.close()));
    }
    const events = await one.recorded();
    const recordsOf = (device: string): string[] =>
      events.filter(({ by }) => by.id.startsWith(device)).map(({ data }) => comparable(data));
    t.equal(events.length, 3 * ROUNDS * CALLS);
    t.strictSame(recordsOf('tried'), recordsOf('plain'));
  },
);

t.test('calls beyond the queue, and those that throw, count as skipped', async (t) => {
  const trial = trialOf(BASE, rule('new', 'forbid', 'git'));
  const total = { tried: 0, skipped: 0 };
  const countTrial = async ({ tried, skipped }: CountTrial) => {
    total.tried += tried.length;
    total.skipped += skipped;
  };
  const runner = runnerOf(trial, (() => ({ countTrial })) as unknown as Ask);
  await runner.poll(trial.active);
  const input = hookInput('ann', 'git push');
  const call = { input, ref: 'ev_1', atMs: 0, state: new DecisionsState() };
  const broken = { ...call, input: { ...input, hook: { ...input.hook!, requests: [] } } };
  runner.add([broken, ...Array(QUEUED_MAX + 9).fill(call)]);
  const isDone = () => runner.flush().then(() => total.tried + total.skipped === QUEUED_MAX + 10);
  await eventually(isDone, 30_000, 'the counts');
  t.strictSame(total, { tried: QUEUED_MAX - 1, skipped: 11 });
});
