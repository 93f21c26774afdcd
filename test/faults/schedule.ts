/** The faults of each round, determined only by the seed. */
import { Dice } from '../simulation/dice.js';
import { FAULTS, type FaultName } from './faults.js';

/** One fault of a round. */
export interface ScheduledFault {
  readonly fault: FaultName;
  /** The replica's index, for faults that hit one. */
  readonly replica: number;
  /** Delay from the start of the round. */
  readonly afterMs: number;
  readonly holdMs: number;
}

export interface Round {
  readonly number: number;
  readonly strikes: readonly ScheduledFault[];
}

/** The probability of a second fault, which is dropped if it has the first one's target. */
const TWO_AT_ONCE = 0.3;
/** Longer than every request deadline except a mutation's, and short enough for 200 rounds. */
const HOLD_MAX_MS = 3_000;
const AFTER_MAX_MS = 300;

const NAMES = Object.keys(FAULTS) as FaultName[];
const OF_REPLICA = NAMES.filter((name) => FAULTS[name].hits === 'replica');
const OF_DATABASE = NAMES.filter((name) => FAULTS[name].hits === 'database');
/** The first rounds pair each fault of a replica with one of the database, so that all occur. */
const COVERING_ROUNDS = Math.max(OF_REPLICA.length, OF_DATABASE.length);

/** Rounds are independent, so any one can be replayed alone. */
export function roundOf(seed: number, number: number, replicas: number): Round {
  const dice = new Dice(seed * 10_007 + number);
  if (number <= COVERING_ROUNDS) {
    const pair = [
      OF_REPLICA[number % OF_REPLICA.length]!,
      OF_DATABASE[(number + seed) % OF_DATABASE.length]!,
    ];
    return { number, strikes: pair.map((fault) => ({ ...strike(dice, replicas), fault })) };
  }
  const first = strike(dice, replicas);
  if (!dice.chance(TWO_AT_ONCE)) return { number, strikes: [first] };
  const second = strike(dice, replicas);
  const strikes = targetOf(first) === targetOf(second) ? [first] : [first, second];
  return { number, strikes };
}

export function describeRound({ number, strikes }: Round): string {
  const words = strikes.map(({ fault, replica, afterMs, holdMs }) => {
    const whom = FAULTS[fault].hits === 'replica' ? ` r${replica + 1}` : '';
    return `${fault}${whom} at ${Math.round(afterMs)} ms for ${Math.round(holdMs)} ms`;
  });
  return `round ${number}: ${words.join('; ')}`;
}

function strike(dice: Dice, replicas: number): ScheduledFault {
  const weights = Object.fromEntries(
    Object.entries(FAULTS).map(([name, { weight }]) => [name, weight]),
  ) as Record<FaultName, number>;
  return {
    fault: dice.weighted(weights),
    replica: dice.whole(0, replicas - 1),
    afterMs: dice.between(0, AFTER_MAX_MS),
    holdMs: dice.between(100, HOLD_MAX_MS),
  };
}

function targetOf({ fault, replica }: ScheduledFault): string {
  const { hits } = FAULTS[fault];
  return hits === 'replica' ? `replica ${replica}` : hits;
}
