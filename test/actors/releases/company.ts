/**
 * A seeded simulation of a company whose laptops are used unevenly. Their calls pass through the
 * real assignment, observation, verdict and life cycle code, without network or storage.
 */
import { newRelease, Transition } from '#actors/releases/lifecycle.js';
import { merged, NOTHING_OBSERVED } from '#actors/releases/observed.js';
import { verdictOf } from '#actors/releases/verdict.js';
import { assign, REPORTERS } from '#client/releases/assignment.js';
import { RunObserver } from '#client/releases/run-observations.js';
import { seededRandom } from '#runtime/random.js';

const METRICS = [{ name: 'errors', tolerance: 0.1, floor: 0.005 }];
const GATEWAYS = 2;
/** Sessions whose calls interleave. */
const OPEN_SESSIONS = 8;

export interface Setting {
  readonly seed: number;
  readonly laptops: number;
  readonly share: number;
  /** Clients without a session ID are assigned by device. */
  readonly unit: 'session' | 'device';
}

/** The chance that a call fails. `call` counts from 0 in each run. */
type ErrorRate = (isCandidate: boolean, laptop: number, call: number) => number;

const arm = () => ({ count: 0, sums: [0] as [number] });

/** One run: an experiment, or one step of a rollout. */
class Run {
  calls = 0;
  candidateCalls = 0;
  candidateFailures = 0;
  readonly candidateSessions = new Set<object>();
  readonly failedUsers = new Set<number>();
  private readonly totals = Array.from({ length: REPORTERS }, () => ({
    current: arm(),
    candidate: arm(),
  }));
  private readonly observers: RunObserver[];
  private readonly open: ReturnType<Company['session']>[];
  private observed = NOTHING_OBSERVED;

  constructor(
    private readonly company: Company,
    private readonly errorRate: ErrorRate,
    id = 'run',
  ) {
    this.observers = Array.from(
      { length: GATEWAYS },
      () => new RunObserver(`${id}${company.salt}`),
    );
    this.open = Array.from({ length: OPEN_SESSIONS }, () => company.session());
  }

  call(): void {
    const { company } = this;
    const at = company.below(OPEN_SESSIONS);
    const session = this.open[at]!;
    const { laptop, variant } = session;
    const isCandidate = variant.arm === 'candidate';
    const hasFailed = company.random.fraction() < this.errorRate(isCandidate, laptop, this.calls++);
    const own = this.totals[variant.reporter!]![variant.arm!];
    own.count += 1;
    own.sums[0] += Number(hasFailed);
    this.observers[company.below(GATEWAYS)]!.add(variant.arm!, `user-${laptop}`, hasFailed);
    if (--session.calls === 0) this.open[at] = company.session();
    if (!isCandidate) return;
    this.candidateCalls += 1;
    this.candidateSessions.add(session);
    if (!hasFailed) return;
    this.candidateFailures += 1;
    this.failedUsers.add(laptop);
  }

  /** Every gateway reports, and the controller evaluates. */
  verdict() {
    for (const [at, observer] of this.observers.entries()) {
      const taken = observer.take();
      const from = { id: `${at}-${this.calls}`, gateway: 'g' };
      if (taken) this.observed = merged(this.observed, { ...taken, ...from }, 0);
    }
    return verdictOf(this.totals, this.company.setting.share, METRICS, this.observed);
  }
}

class Company {
  readonly random;
  readonly salt: string;
  /** Laptop numbers, each repeated in proportion to its usage, which is log-normal. */
  private readonly byUse: number[] = [];
  private sessions = 0;

  constructor(readonly setting: Setting) {
    const { seed, laptops, share, unit } = setting;
    this.random = seededRandom(seed * 7_919 + laptops * 101 + share * 100);
    this.salt = `${seed}/${laptops}/${share}/${unit}`;
    for (let laptop = 0; laptop < laptops; laptop += 1) {
      const radius = Math.sqrt(-2 * Math.log(1 - this.random.fraction()));
      const normal = radius * Math.cos(2 * Math.PI * this.random.fraction());
      for (let use = 0; use < 10 * Math.exp(normal); use += 1) this.byUse.push(laptop);
    }
  }

  below(count: number): number {
    return Math.floor(this.random.fraction() * count);
  }

  /** Heavily used laptops are drawn more often. */
  laptop(): number {
    return this.byUse[this.below(this.byUse.length)]!;
  }

  /** A session has 10 calls on average, and sometimes 50. */
  session() {
    const laptop = this.laptop();
    const unit = this.setting.unit === 'device' ? `laptop-${laptop}` : `session-${this.sessions++}`;
    const calls = 1 + Math.floor(-9.5 * Math.log(1 - this.random.fraction()));
    return { laptop, calls, variant: this.assign(unit) };
  }

  /** Whether the candidate can reach three reporters. */
  get reachesThree(): boolean {
    const { unit, laptops } = this.setting;
    const arms = () => Array.from({ length: laptops }, (_, n) => this.assign(`laptop-${n}`));
    if (unit === 'session') return true;
    return (
      new Set(
        arms()
          .filter((one) => one.arm === 'candidate')
          .map((one) => one.reporter),
      ).size >= 3
    );
  }

  private assign(unit: string) {
    const { salt, setting } = this;
    const release = { id: 'r', current: 'a', candidate: 'b', run: 'run', force: [] };
    return assign({ ...release, salt, share: setting.share }, unit);
  }
}

/** Whether a rollout completes unattended. Each step lasts until `hasEnded` returns true. */
function completes(
  company: Company,
  steps: number,
  rate: ErrorRate,
  hasEnded: (run: Run) => boolean,
) {
  const step = { share: company.setting.share, forMs: 1, isManual: false };
  for (let number = 0; number < steps; number += 1) {
    const spec = { id: 'r', current: 'a', metrics: METRICS, steps: [step], force: [] };
    const start = new Transition(newRelease(spec, ''), 0, () => 'run');
    start.configure({ ...spec, current: 'b' });
    const run = new Run(company, rate, `run-${number}`);
    const rollout = new Transition(start.release, 1, () => 'run');
    const state = () => rollout.release.rollout?.state;
    while (!hasEnded(run)) {
      run.call();
      if (run.calls % 500 === 0 && run.verdict().action === 'rollback') return false;
    }
    // A waiting step is evaluated again while traffic continues.
    for (let look = 0; look < 10 && (look === 0 || state() === 'waiting'); look += 1) {
      rollout.conclude(run.verdict(), false);
      const until = run.candidateCalls + 10;
      while (state() === 'waiting' && run.candidateCalls < until) run.call();
    }
    if (state() !== 'completed') return false;
  }
  return true;
}

/** Evaluates after every 20 calls at first, and less often as the run grows. */
function isRolledBack(run: Run, calls: number): boolean {
  while (run.calls < calls) {
    const until = run.calls + Math.max(20, run.calls / 20);
    while (run.calls < until) run.call();
    if (run.verdict().action === 'rollback') return true;
  }
  return false;
}

/** Enough for every rule to apply: 1,500 expected candidate calls, and at least 20,000 in all. */
const longRun = ({ share }: Setting): number => Math.max(20_000, 1_500 / share);

/**
 * Each returns whether the event in its name happened, or undefined if it cannot with this setting.
 */
export const SITUATIONS = {
  failingIsStopped(setting: Setting) {
    const company = new Company(setting);
    if (!company.reachesThree) return undefined;
    const run = new Run(company, (isCandidate) => (isCandidate ? 1 : 0.02));
    while (run.failedUsers.size < 3) run.call();
    const until = run.candidateFailures + 50;
    while (run.candidateFailures < until) run.call();
    return run.verdict().action === 'rollback';
  },
  worseCompletes(setting: Setting) {
    const company = new Company(setting);
    if (!company.reachesThree) return undefined;
    const hasEnded = (run: Run) => run.candidateCalls >= 100 && run.candidateSessions.size >= 30;
    return completes(company, 1, (isCandidate) => (isCandidate ? 0.3 : 0.02), hasEnded);
  },
  equalIsRolledBack: (setting: Setting) =>
    isRolledBack(new Run(new Company(setting), () => 0.02), longRun(setting)),
  badLaptopIsRolledBack(setting: Setting) {
    const company = new Company(setting);
    const bad = company.laptop();
    const run = new Run(company, (_isCandidate, laptop) => (laptop === bad ? 1 : 0.02));
    return isRolledBack(run, longRun(setting));
  },
  /** The outage begins before most users have had a candidate call. */
  outageIsRolledBack(setting: Setting) {
    const company = new Company(setting);
    const from = company.below(5 / setting.share);
    const calls = 200 / setting.share;
    const run = new Run(company, (_a, _b, call) =>
      call >= from && call < from + calls ? 1 : 0.02,
    );
    return isRolledBack(run, 2 * calls);
  },
  equalCompletes(setting: Setting) {
    const company = new Company(setting);
    if (!company.reachesThree) return undefined;
    return completes(
      company,
      4,
      () => 0.02,
      (run) => run.candidateCalls >= 500,
    );
  },
};

/** How often the situation's event happened, among the seeds with which it can arise. */
export function simulate(
  situation: keyof typeof SITUATIONS,
  settings: readonly Omit<Setting, 'seed'>[],
  seeds: number,
): { runs: number; rate: number } {
  const results = settings
    .flatMap((setting) =>
      Array.from({ length: seeds }, (_, seed) => ({ ...setting, seed: seed + 1 })),
    )
    .map((setting) => SITUATIONS[situation](setting))
    .filter((result) => result !== undefined);
  return { runs: results.length, rate: results.filter(Boolean).length / results.length };
}
