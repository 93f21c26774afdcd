/** Targets of the device-auth profile, in addition to those that apply to every run. */

import { HALOS, mandatoryVerdicts, type Verdict, verdict } from '../report/report.js';
import { ON_NODE_HTTP } from '../servers/bare-baselines.js';
import type { LoadOptions } from './options.js';
import { cpuRatio, type Measured, rateRatio } from './rounds.js';

/** The number of connections that most targets are set for. */
const CONNECTIONS = 64;

/** On PostgreSQL, a cached authentication is also revalidated. */
const CPU_OF_FLOOR_MAX = { file: 1.2, postgres: 1.3, portable: 1.4 };

/** The server of `--against`. */
export const OTHER_CHECKOUT = 'other';

/** How Halos compares with each baseline, round by round. Has only the baselines that ran. */
export type DeviceAuthRatios = {
  /** Requests/s relative to the server of `--against`. */
  readonly rateOfOtherCheckout?: number;
  /** Server CPU per request of Fastify and pg, relative to Halos. */
  readonly fastifyCpuOfHalos?: number;
  /** The same ratio, including PostgreSQL's CPU time. */
  readonly fastifyCpuOfHalosWithDatabase?: number;
};

export function deviceAuthRatios(measured: readonly Measured[]): DeviceAuthRatios {
  const halos = byName(measured, HALOS);
  const fastify = measured.find(({ name }) => name === 'fastify-pg');
  const withDatabase = ({ serverCpuUs, databaseCpuUs }: Measured): number =>
    serverCpuUs + databaseCpuUs;
  const other = measured.find(({ name }) => name === OTHER_CHECKOUT);
  const ratios = other === undefined ? {} : { rateOfOtherCheckout: rateRatio(halos, other) };
  if (fastify === undefined) return ratios;
  return {
    ...ratios,
    fastifyCpuOfHalos: cpuRatio(fastify, halos),
    fastifyCpuOfHalosWithDatabase: withDatabase(fastify) / withDatabase(halos),
  };
}

/** Halos's CPU time per request divided by another server's, while both shared one core. */
interface OneCoreRatios {
  readonly cpuOfFloor?: number | undefined;
  readonly cpuOfOtherCheckout?: number | undefined;
}

/** The mandatory verdicts, and the performance targets that apply to these options. */
export function deviceAuthVerdicts(
  measured: readonly Measured[],
  { backend, connections, rate, replicas }: LoadOptions,
  { cpuOfFloor, cpuOfOtherCheckout }: OneCoreRatios = {},
): Verdict[] {
  const { fastifyCpuOfHalos } = deviceAuthRatios(measured);
  const verdicts = mandatoryVerdicts(measured);
  // The targets apply to one saturated server. Below saturation, batches are small and costly.
  if (rate !== undefined || replicas > 1) return verdicts;
  if (cpuOfOtherCheckout !== undefined) {
    verdicts.push(verdict('CPU / other checkout', cpuOfOtherCheckout, ['at most', 1.05, ' times']));
  }
  const isPortable = measured.some(({ name }) => name === ON_NODE_HTTP.lookUp);
  if (cpuOfFloor !== undefined) {
    const limit = CPU_OF_FLOOR_MAX[isPortable ? 'portable' : backend];
    verdicts.push(verdict('CPU / the floor’s', cpuOfFloor, ['at most', limit, ' times']));
  }
  if (isPortable || connections !== CONNECTIONS) return verdicts;
  if (fastifyCpuOfHalos !== undefined) {
    verdicts.push(
      verdict('Fastify and pg CPU / Halos', fastifyCpuOfHalos, ['at least', 5, ' times']),
    );
  }
  return [...verdicts, verdict('halos p99', byName(measured, HALOS).p99Ms, ['below', 10, ' ms'])];
}

function byName(measured: readonly Measured[], name: string): Measured {
  const found = measured.find((one) => one.name === name);
  if (found === undefined) throw new Error(`No measurements for ${name}.`);
  return found;
}
