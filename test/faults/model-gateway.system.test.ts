/**
 * Gateways and replicas are killed during streamed responses, and spend is neither lost nor
 * doubled. Each call has its own user, so it is checked separately. `ROUNDS` and `SEED` change the
 * run.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { call, streamOf } from '../fixtures/gateway/client.js';
import { COST } from '../fixtures/gateway/replies.js';
import { spawnGateway, writeGatewayFiles } from '../fixtures/gateway/site.js';
import { StandIn } from '../fixtures/gateway/stand-in.js';
import { eventually, newInstallation, pause } from '../fixtures/programs/halo-server.js';
import { Dice } from '../simulation/dice.js';
import { Site } from './site.js';

const ROUNDS = Number(process.env['ROUNDS'] ?? 3);
const SEED = Number(process.env['SEED'] ?? Date.now() % 1_000_000);
const CALLS_PER_ROUND = 30;
const WITHIN_MS = 60_000;
/** The request limit of the team `limited`, which most calls belong to. */
const TEAM_CALLS = Math.floor((ROUNDS * CALLS_PER_ROUND) / 3);
const BUDGETS = `budgets:
  - {name: spend, unit: microusd, period: total, limit: 1000000}
  - {name: team, per: team, unit: microusd, period: total, limit: $1000}
  - {name: calls, per: team, unit: requests, period: total, limit: 1000000,
     teamLimits: {limited: ${TEAM_CALLS}}}`;
const usersOf = (round: number): string[] =>
  Array.from({ length: CALLS_PER_ROUND }, (_, index) => `u${round}-${index}`);
const everyone = Array.from({ length: ROUNDS }, (_, round) => usersOf(round));
/** Excludes the first four users of each round, whose calls must not be denied. */
const limited = new Set([...everyone.flatMap((users) => users.slice(4)), 'last']);
const TEAMS = [
  { name: 'limited', users: [...limited] },
  { name: 'free', users: everyone.flat() },
];

t.comment(`SEED=${SEED}`);
const dice = new Dice(SEED);
const { directory } = newInstallation();
mkdirSync(join(directory, 'policy'));
writeFileSync(join(directory, 'policy/budgets.yaml'), BUDGETS);
writeFileSync(join(directory, 'policy/teams.yaml'), JSON.stringify({ teams: TEAMS }));
const site = await Site.start({
  replicas: 2,
  extra: () => ['--policy-dir', join(directory, 'policy')],
});
const provider = await StandIn.start();
const urls = site.replicas.map(({ server }) => server.url);
const admin = () => site.replicas[0]!.server;
const gateways = await Promise.all(
  [urls, urls.toReversed()].map(async (ordered) => {
    const files = writeGatewayFiles(directory, provider.url);
    const { token } = await admin().createGateway('faults');
    writeFileSync(join(files, 'token'), token);
    const start = () => spawnGateway(files, ordered.join());
    return { start, process: start() };
  }),
);
t.teardown(async () => {
  for (const { process } of gateways) await process.stop('SIGKILL');
  provider.close();
  await site.stop();
});

/** What happened to one user's call. */
interface Attempt {
  readonly user: string;
  readonly hold: number;
  readonly isGatewayKilled: boolean;
  readonly isComplete: boolean;
}

const reached = new Map<string, number>();
/** These users' streamed responses pause midway until the round's processes are killed. */
const paused = new Map<string, Promise<unknown>>();
provider.onCall = async (upstream) => {
  const { user } = upstream.json;
  reached.set(user, (reached.get(user) ?? 0) + 1);
  upstream.send(upstream.events.slice(0, 3).join(''));
  await (paused.get(user) ?? pause(dice.between(0, 150)));
  upstream.finish(3);
};

/** Kills a gateway, a replica or both, while calls begin, run and end around that moment. */
async function playRound(round: number): Promise<Attempt[]> {
  await Promise.all(gateways.map(({ process }) => process.ready()));
  await site.ready(WITHIN_MS);
  const victim = round % 3 === 1 ? undefined : dice.pick(gateways);
  const replica = round % 3 === 0 ? undefined : dice.pick(site.replicas);
  const users = usersOf(round);
  const devices = await Promise.all(users.map((user) => admin().enroll(user)));
  const attempt = async (index: number): Promise<Attempt> => {
    const user = users[index]!;
    const gateway = gateways[index % 2]!;
    const sent = streamOf('messages', { user });
    const reply = await call(gateway.process.url, devices[index]!.credential, sent).catch(
      () => undefined,
    );
    const hold = JSON.stringify(sent.body).length * 4 + 100 * 10;
    const isComplete = reply?.text.includes('message_stop') ?? false;
    return { user, hold, isComplete, isGatewayKilled: gateway === victim };
  };
  const { promise: killed, resolve } = Promise.withResolvers<void>();
  const held = users.slice(0, 4);
  for (const user of held) paused.set(user, killed);
  const attempts = held.map((_, index) => attempt(index));
  await eventually(() => held.every((user) => reached.has(user)), WITHIN_MS, 'the first responses');
  for (let index = held.length; index < users.length; index += 1) {
    attempts.push(pause(dice.between(0, 400)).then(() => attempt(index)));
  }
  await pause(dice.between(100, 350));
  await Promise.all([victim?.process.stop('SIGKILL'), replica?.server.stop('SIGKILL')]);
  resolve();
  const results = await Promise.all(attempts);
  await replica?.replace('SIGKILL');
  if (victim !== undefined) victim.process = victim.start();
  return results;
}

/** The states, as `used/held`, in which the user's budget may end. */
function allowedStates({ user, hold, isComplete, isGatewayKilled }: Attempt): string[] {
  const settled = `${COST}/0`;
  const stillHeld = `${hold}/${hold}`;
  const free = '0/0';
  if (isComplete) return [settled];
  // A call that reached the provider can be incomplete only if its gateway was killed.
  if (reached.has(user)) return isGatewayKilled ? [stillHeld, settled] : [];
  return isGatewayKilled ? [free, stillHeld] : [free];
}

/** The state that matches the call's one record, if the next gateway has settled it. */
async function recoveredState({ user, isComplete, isGatewayKilled }: Attempt) {
  if (isComplete || !isGatewayKilled) return undefined;
  const { items } = (await admin().admin('GET', `/api/v1/calls?user=${user}`)).json;
  const isRecovered = items.length === 1 && items[0].outcome === 'gateway_crashed';
  return isRecovered ? `${items[0].microusd}/0` : undefined;
}

t.test('killing gateways and replicas in mid-stream neither loses nor doubles spend', async (t) => {
  const attempts: Attempt[] = [];
  for (let round = 0; round < ROUNDS; round += 1) attempts.push(...(await playRound(round)));
  const violations = async (): Promise<string[]> => {
    const found: string[] = [];
    for (const attempt of attempts) {
      const { json } = await admin().admin('GET', `/api/v1/budgets/spend?explain=${attempt.user}`);
      const state = `${json.used}/${json.held}`;
      if (!allowedStates(attempt).includes(state) && state !== (await recoveredState(attempt)))
        found.push(`${JSON.stringify(attempt)}: ${state}`);
    }
    return found;
  };
  await eventually(async () => (await violations()).length === 0, WITHIN_MS).catch(() => undefined);
  const { credential } = await admin().enroll('last');
  const last = gateways[0]!.process;
  await last.ready();
  let more = 0;
  const next = () => call(last.url, credential, streamOf('messages', { user: `last-${more}` }));
  while ((await next()).status === 200) more += 1;
  // Stopping a gateway flushes its buffered usage, which reveals any record that is counted twice.
  for (const { process } of gateways) await process.ready().then(() => process.stop());
  t.strictSame(await violations(), []);
  t.strictSame(new Set(reached.values()), new Set([1]), 'no call reached the provider twice');
  const usedOf = async (budget: string, subject: string): Promise<number> =>
    (await admin().admin('GET', `/api/v1/budgets/${budget}?explain=${subject}`)).json.used;
  const charged = await Promise.all([...limited].map((user) => usedOf('spend', user)));
  t.equal(
    await usedOf('team', 'limited'),
    charged.reduce((sum, one) => sum + one),
  );
  // A hold that a killed gateway left behind counts as a call.
  const granted = charged.slice(0, -1).filter((one) => one > 0).length + more;
  t.strictSame([granted, await usedOf('calls', 'limited')], [TEAM_CALLS, TEAM_CALLS]);
  const cut = attempts.filter(({ user, isComplete }) => reached.has(user) && !isComplete);
  const complete = attempts.filter(({ isComplete }) => isComplete);
  t.ok(cut.length >= 2 && complete.length >= 2, `${cut.length} cut, ${complete.length} complete`);
});
