/**
 * Compares the CPU time of device authentication with its floor's. A server that is not saturated
 * sleeps between requests and costs more for each, and autocannon cannot saturate one. So wrk loads
 * both servers at once, while they share one core.
 */
import { WrkGenerator } from '../../generators/generator-wrk.js';
import { cpuRatioOnOneCore, type LoadedBuild } from '../../harness/one-core.js';
import type { LoadOptions } from '../../harness/options.js';
import { jobFor, type RoundPlan, type Target } from '../../harness/rounds.js';
import { newGenerator, type RunContext } from '../../harness/run-context.js';

/** With `host` and the credential, the 16 headers of an SDK's request behind a proxy. */
const MORE_HEADERS = {
  accept: 'application/json',
  'accept-encoding': 'gzip, deflate, br',
  'accept-language': '*',
  'user-agent': 'example-client/2.1.0 (external, cli)',
  'x-client-arch': 'arm64',
  'x-client-language': 'js',
  'x-client-os': 'MacOS',
  'x-client-retry-count': '0',
  'x-client-runtime-version': 'v24.0.0',
  'x-forwarded-for': '192.0.2.7',
  'x-forwarded-host': 'models.example.com',
  'x-forwarded-method': 'POST',
  'x-forwarded-proto': 'https',
  'x-forwarded-uri': '/v1/messages?beta=true',
};

/** Halos's CPU time per request, divided by the floor's. Both are absent without wrk. */
export type FloorRatios = { readonly cpuOfFloor?: number; readonly cpuOfFloorWithHeaders?: number };

export async function compareWithFloor(
  [halos, floor]: readonly [Target, Target],
  plan: RoundPlan,
  options: LoadOptions,
  context: RunContext,
): Promise<FloorRatios> {
  if (!WrkGenerator.isInstalled()) {
    context.note('Install wrk to compare the CPU time with the floor’s.');
    return {};
  }
  const loaded = (target: Target, headers: Record<string, string>): LoadedBuild => {
    const generator = newGenerator({ ...options, generator: 'wrk' }, context.directory);
    context.onEnd(() => generator.stop());
    return {
      servers: target.servers,
      send: () => generator.run({ headers, ...jobFor(target, plan) }),
    };
  };
  const ratioWith = (headers: Record<string, string>): Promise<number> =>
    cpuRatioOnOneCore([loaded(halos, headers), loaded(floor, headers)], plan.rounds, context);
  return { cpuOfFloor: await ratioWith({}), cpuOfFloorWithHeaders: await ratioWith(MORE_HEADERS) };
}
