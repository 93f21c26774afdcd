/**
 * Assigns a unit, such as a session, to a value of a release, such as a model. While an experiment
 * or rollout runs, a salted hash of the unit selects the current or the candidate value. Pure, and
 * shared by the client library and the server's OpenFeature endpoint, so that both always agree.
 */
import { hash } from 'node:crypto';

/** Units are spread over this many reporters, which the verdict treats as independent samples. */
export const REPORTERS = 64;

/** One item of `GET /api/v1/releases`. The fields from `run` on are set while a run is active. */
export interface ReleaseConfig {
  readonly id: string;
  /** The stable value. */
  readonly current: string;
  readonly salt: string;
  readonly force: readonly { readonly value: string; readonly units: readonly string[] }[];
  readonly run?: string;
  /** The kind of run, which is also the kind under which it is killed. */
  readonly kind?: 'experiment' | 'rollout';
  readonly candidate?: string;
  readonly share?: number;
  readonly metrics?: readonly string[];
  readonly killed?: boolean;
}

/** A unit's value, and why it got it. `run`, `arm` and `reporter` are set if outcomes count. */
export interface Variant {
  readonly release: string;
  readonly value: string;
  /** `stable`: no active run, no unit, or `canServe` rejected a value. `split`: by unit hash. */
  readonly reason: 'stable' | 'split' | 'forced' | 'killed';
  readonly run?: string;
  readonly arm?: 'current' | 'candidate';
  readonly reporter?: number;
}

/** Returns the unit's variant. `isKilled`: the release's run is on the caller's kill list. */
export function assign(config: ReleaseConfig, unit: string, isKilled = false): Variant {
  const { id: release, current, run, candidate = current, share = 0 } = config;
  if (isKilled || config.killed) return { release, value: current, reason: 'killed' };
  const forced = config.force.find(({ units }) => units.includes(unit));
  if (forced !== undefined) return { release, value: forced.value, reason: 'forced' };
  if (run === undefined) return { release, value: current, reason: 'stable' };
  const digest = hash('sha256', `${config.salt}/${unit}`);
  const isCandidate = Number.parseInt(digest.slice(0, 8), 16) < share * 2 ** 32;
  const reporter = Number.parseInt(digest.slice(8, 10), 16) >> 2;
  const [value, arm] = isCandidate
    ? [candidate, 'candidate' as const]
    : [current, 'current' as const];
  return { release, value, reason: 'split', run, arm, reporter };
}
