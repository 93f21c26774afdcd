/** Targets of the device-auth profile, in addition to those that apply to every run. */

import { HALOS, mandatoryVerdicts, type Verdict, verdict } from '../report/report.js';
import type { LoadOptions } from './options.js';
import { cpuRatio, type Measured } from './rounds.js';

/** The number of connections that most targets are set for. */
const CONNECTIONS = 64;
/** Enough connections to produce large batches. */
const CONNECTIONS_MANY = 256;

/** How Halos compares with each baseline, round by round. */
export interface DeviceAuthRatios {
  /** Server CPU per request, relative to bare uWebSockets.js. */
  readonly cpuOfBare: number;
  /** Relative to bare uWebSockets.js with an in-thread digest, lookup and all headers. */
  readonly cpuOfLookUp: number;
  /** Additional µs per request: the hop to the actor's thread and its catch-up read. */
  readonly hopAndCatchUpUs: number;
  /** Server CPU per request of Fastify and pg, relative to Halos. */
  readonly fastifyCpuOfHalos: number;
  /** The same ratio, including PostgreSQL's CPU time. */
  readonly fastifyCpuOfHalosWithDatabase: number;
}

export function deviceAuthRatios(measured: readonly Measured[]): DeviceAuthRatios {
  const halos = byName(measured, HALOS);
  const fastify = byName(measured, 'fastify-pg');
  const lookUp = byName(measured, 'bare-look-up');
  const withDatabase = ({ serverCpuUs, databaseCpuUs }: Measured): number =>
    serverCpuUs + databaseCpuUs;
  return {
    cpuOfBare: cpuRatio(halos, byName(measured, 'bare-uws')),
    cpuOfLookUp: cpuRatio(halos, lookUp),
    hopAndCatchUpUs: halos.serverCpuUs - lookUp.serverCpuUs,
    fastifyCpuOfHalos: cpuRatio(fastify, halos),
    fastifyCpuOfHalosWithDatabase: withDatabase(fastify) / withDatabase(halos),
  };
}

/** The mandatory verdicts, and the performance targets that apply to these options. */
export function deviceAuthVerdicts(measured: readonly Measured[], options: LoadOptions): Verdict[] {
  const { backend, connections, rate, replicas } = options;
  const { cpuOfBare, fastifyCpuOfHalos } = deviceAuthRatios(measured);
  const verdicts = mandatoryVerdicts(measured);
  // The targets apply to one saturated server. Below saturation, batches are small and costly.
  if (rate !== undefined || replicas > 1) return verdicts;
  const bare = (limit: number): Verdict =>
    verdict('CPU / bare uWebSockets.js', cpuOfBare, ['at most', limit, ' times']);
  if (connections === CONNECTIONS) {
    verdicts.push(
      bare(backend === 'file' ? 2.1 : 2.5),
      verdict('Fastify and pg CPU / Halos', fastifyCpuOfHalos, ['at least', 5, ' times']),
      verdict('halos p99', byName(measured, HALOS).p99Ms, ['below', 10, ' ms']),
    );
  } else if (connections === CONNECTIONS_MANY && backend === 'postgres') {
    verdicts.push(bare(2.0));
  }
  return verdicts;
}

function byName(measured: readonly Measured[], name: string): Measured {
  const found = measured.find((one) => one.name === name);
  if (found === undefined) throw new Error(`No measurements for ${name}.`);
  return found;
}
