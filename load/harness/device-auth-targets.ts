/** Targets of the device-auth profile, in addition to those that apply to every run. */

import { HALOS, mandatoryVerdicts, type Verdict, verdict } from '../report/report.js';
import {
  type BareRatio,
  bareRatio,
  bareVerdicts,
  ON_NODE_HTTP,
  ON_UWS,
} from '../servers/bare-baselines.js';
import type { LoadOptions } from './options.js';
import { cpuRatio, type Measured, rateRatio } from './rounds.js';

/** The number of connections that most targets are set for. */
const CONNECTIONS = 64;
/** Enough connections to produce large batches. */
const CONNECTIONS_MANY = 256;

const CPU_OF_BARE_MAX = 1.2;

/** The server of `--against`. */
export const OTHER_CHECKOUT = 'other';

/** How Halos compares with each baseline, round by round. Has only the baselines that ran. */
export type DeviceAuthRatios = BareRatio & {
  /** Relative to bare uWebSockets.js with an in-thread digest, lookup and all headers. */
  readonly cpuOfLookUp?: number;
  /** Additional µs per request: the hop to the actor's thread and its catch-up read. */
  readonly hopAndCatchUpUs?: number;
  /** Like `cpuOfLookUp`, relative to `node:http`. */
  readonly cpuOfNodeHttpLookUp?: number;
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
  const ratios = {
    ...bareRatios(halos, measured),
    ...(other === undefined ? {} : { rateOfOtherCheckout: rateRatio(halos, other) }),
  };
  if (fastify === undefined) return ratios;
  return {
    ...ratios,
    fastifyCpuOfHalos: cpuRatio(fastify, halos),
    fastifyCpuOfHalosWithDatabase: withDatabase(fastify) / withDatabase(halos),
  };
}

function bareRatios(halos: Measured, measured: readonly Measured[]): DeviceAuthRatios {
  const hasUws = measured.some(({ name }) => name === ON_UWS.constant);
  const baselines = hasUws ? ON_UWS : ON_NODE_HTTP;
  const ofConstant = bareRatio(halos, byName(measured, baselines.constant));
  const lookUp = byName(measured, baselines.lookUp);
  if (!hasUws) return { ...ofConstant, cpuOfNodeHttpLookUp: cpuRatio(halos, lookUp) };
  const nodeHttp = measured.find(({ name }) => name === ON_NODE_HTTP.constant);
  return {
    ...ofConstant,
    ...(nodeHttp && bareRatio(halos, nodeHttp)),
    cpuOfLookUp: cpuRatio(halos, lookUp),
    hopAndCatchUpUs: halos.serverCpuUs - lookUp.serverCpuUs,
  };
}

/** The mandatory verdicts, and the performance targets that apply to these options. */
export function deviceAuthVerdicts(
  measured: readonly Measured[],
  options: LoadOptions,
  cpuOfOtherCheckout?: number,
): Verdict[] {
  const { backend, connections, rate, replicas } = options;
  const ratios = deviceAuthRatios(measured);
  const { fastifyCpuOfHalos, cpuOfNodeHttp } = ratios;
  const verdicts = mandatoryVerdicts(measured);
  // The targets apply to one saturated server. Below saturation, batches are small and costly.
  if (rate !== undefined || replicas > 1) return verdicts;
  if (cpuOfOtherCheckout !== undefined) {
    verdicts.push(verdict('CPU / other checkout', cpuOfOtherCheckout, ['at most', 1.05, ' times']));
  }
  // Only a run of the portable front end has this baseline. The other targets are the native one's.
  if (cpuOfNodeHttp !== undefined) {
    verdicts.push(verdict('CPU / bare node:http', cpuOfNodeHttp, ['at most', 1.3, ' times']));
  } else if (connections === CONNECTIONS) {
    verdicts.push(
      ...bareVerdicts(ratios, CPU_OF_BARE_MAX),
      ...(fastifyCpuOfHalos === undefined
        ? []
        : [verdict('Fastify and pg CPU / Halos', fastifyCpuOfHalos, ['at least', 5, ' times'])]),
      verdict('halos p99', byName(measured, HALOS).p99Ms, ['below', 10, ' ms']),
    );
  } else if (connections === CONNECTIONS_MANY && backend === 'postgres') {
    verdicts.push(...bareVerdicts(ratios, CPU_OF_BARE_MAX));
  }
  return verdicts;
}

function byName(measured: readonly Measured[], name: string): Measured {
  const found = measured.find((one) => one.name === name);
  if (found === undefined) throw new Error(`No measurements for ${name}.`);
  return found;
}
