/**
 * A coding agent's traffic through `halo up`, with everything that `halo init` turns on, compared
 * with a bare proxy and LiteLLM: CPU time per call under load, and the first byte of a single call.
 */

import { setTimeout as wait } from 'node:timers/promises';
import { type ConversationShape, conversations, requestTails } from '../../data/conversation.js';
import { type Calls, sendCalls } from '../../generators/model-calls.js';
import { OTHER_CHECKOUT } from '../../harness/device-auth-targets.js';
import { cpuRatioOnOneCore, type LoadedBuild } from '../../harness/one-core.js';
import type { LoadOptions } from '../../harness/options.js';
import {
  cpuRatio,
  type Measurable,
  type Measured,
  measureTurns,
  preparationMs,
  WARM_UP_MS,
} from '../../harness/rounds.js';
import type { RunContext } from '../../harness/run-context.js';
import { warmUp } from '../../harness/warm-up.js';
import { type LoadReport, mandatoryVerdicts, reportOf, verdict } from '../../report/report.js';
import { startBaseline } from '../../servers/gateway-servers.js';
import { type RunningSetup, startNewSetup } from '../../servers/new-setup.js';
import type { ServerProcess } from '../../servers/server-process.js';

/** Code that runs once per call is optimized only after some thousand calls. */
const WARM_UP_CALLS = 6_000;
const OF_BARE_MAX = 2.3;
const HIDING_CPU_MAX = 1.15;
const RECORDED_WITHIN_MS = 15_000;
/** The server takes a session for one without a hook after 30 seconds without a hook call. */
const HOOK_EVERY_MS = 15_000;
const PATH = '/v1/messages?beta=true';
const KINDS: Record<Kind, ConversationShape & { connections?: number }> = {
  text: { messages: 161, screenshots: 0 },
  images: { messages: 161, screenshots: 8 },
  alone: { messages: 161, screenshots: 0, connections: 1 },
  short: { messages: 11, screenshots: 0, connections: 1 },
};

type Kind = 'text' | 'images' | 'alone' | 'short';

interface Target extends Measurable {
  readonly calls: Calls;
}

/**
 * Calls the hook as rarely as the server accepts, because a gateway hides no secrets from a session
 * without one. A call for each tool would count the hook's CPU time as the model call's.
 */
function hookCaller(setup: RunningSetup): (engineer: number, session: string) => void {
  const latest = new Map<number, { readonly session: string; readonly atMs: number }>();
  return (engineer, session) => {
    const last = latest.get(engineer);
    const atMs = performance.now();
    if (last?.session === session && atMs - last.atMs < HOOK_EVERY_MS) return;
    latest.set(engineer, { session, atMs });
    // A failed call leaves its device flagged, which fails the run.
    setup.callHook(engineer, session).catch(() => undefined);
  };
}

function targetOf(setup: RunningSetup, server: ServerProcess, kind: Kind): Target {
  const { agentTokens } = setup;
  const { connections = agentTokens.length, ...shape } = KINDS[kind];
  const tails = requestTails(shape);
  const engineers = agentTokens.map(() => conversations(tails));
  const callHook = server === setup.server ? hookCaller(setup) : undefined;
  const request: Calls['request'] = (connection) => {
    const { session, headers, body } = (engineers[connection] ?? conversations(tails)).next().value;
    callHook?.(connection, session);
    const authorization = `Bearer ${agentTokens[connection]}`;
    return { method: 'POST', path: PATH, headers: { ...headers, authorization }, body };
  };
  const url = server === setup.server ? setup.gatewayUrl : server.url;
  const calls = { url, connections, request, expected: 'message_stop', untilFirstByte: true };
  return { name: `${server.name} ${kind}`, servers: [server], calls };
}

function factsOf(measured: readonly Measured[]) {
  const of = (name: string) => measured.find((one) => one.name === name) as Measured;
  const cpu = (one: string, other: string, kind: string): number =>
    cpuRatio(of(`${one} ${kind}`), of(`${other} ${kind}`));
  const firstByteMs = of('halo-up alone').p50Ms;
  const other = measured.find(({ name }) => name === `${OTHER_CHECKOUT} alone`);
  const hasLitellm = measured.some(({ name }) => name.startsWith('litellm'));
  return {
    cpuMs: of('halo-up text').serverCpuUs / 1000,
    ofBare: cpu('halo-up', 'bare-proxy', 'text'),
    imagesOfBare: cpu('halo-up', 'bare-proxy', 'images'),
    firstByteMs,
    bareFirstByteMs: of('bare-proxy alone').p50Ms,
    ...(other && { firstByteOfOtherCheckout: firstByteMs / other.p50Ms }),
    ...(hasLitellm && {
      litellmCpu: cpu('litellm', 'halo-up', 'text'),
      litellmImagesCpu: cpu('litellm', 'halo-up', 'images'),
      litellmFirstByte: of('litellm alone').p50Ms / firstByteMs,
    }),
  };
}

export async function runConversation(
  options: LoadOptions,
  context: RunContext,
): Promise<LoadReport> {
  const provider = await startBaseline(context, 'model-provider');
  const setup = await startNewSetup(options, context, provider.url);
  const upstream = ['--provider', provider.url];
  const bare = await startBaseline(context, 'bare-proxy', ...upstream);
  const baselines = [bare];
  const program = process.env['LITELLM_PROGRAM'];
  if (program) {
    baselines.push(await startBaseline(context, 'litellm', '--program', program, ...upstream));
  }
  const { against } = options;
  const others = against
    ? [await startNewSetup(options, context, provider.url, { checkout: against })]
    : [];
  const plain = await startNewSetup(options, context, provider.url, { hidesSecrets: false });
  const targetsOf = (kind: Kind, proxies: readonly ServerProcess[]): Target[] => [
    ...[setup, ...others].map((one) => targetOf(one, one.server, kind)),
    ...proxies.map((server) => targetOf(setup, server, kind)),
  ];
  const targets = (['text', 'images', 'alone'] as const).flatMap((kind) =>
    targetsOf(kind, baselines),
  );
  let answered = 0;
  const send = async ({ servers, calls }: Target, durationMs: number) => {
    // Streams of half a second would leave one connection too few first bytes for a median.
    await fetch(`${provider.url}/hurried/${calls.connections === 1}`, { method: 'PUT' });
    const result = await sendCalls(calls, durationMs);
    if (servers[0] === setup.server) answered += result.answered;
    return result;
  };
  context.progress('warming up the proxies that compile their code');
  const stepMs = preparationMs(WARM_UP_MS, options.durationSeconds);
  // Concurrently: a server that waited for another would shrink its heaps meanwhile, and then
  // measure as smaller and slower.
  await Promise.all(
    [...targetsOf('short', [bare]), targetOf(plain, plain.server, 'short')].map((target) =>
      warmUp(WARM_UP_CALLS, options.durationSeconds, () => send(target, stepMs)),
    ),
  );
  const roundMs = (options.durationSeconds * 1000) / options.rounds;
  const measured = await measureTurns(targets, send, {
    roundMs,
    rounds: options.rounds,
    databaseCpuMs: () => 0,
    progress: context.progress,
  });
  const loaded = (one: RunningSetup): LoadedBuild => {
    const target = targetOf(one, one.server, 'text');
    return { servers: target.servers, send: () => send(target, roundMs) };
  };
  const compare = (one: RunningSetup, other: RunningSetup): Promise<number> =>
    cpuRatioOnOneCore([loaded(one), loaded(other)], options.rounds, context);
  const cpuOfOtherCheckout = others[0] && (await compare(setup, others[0]));
  // The other setup has had its rounds of long conversations already.
  for (let round = 0; round < options.rounds; round += 1) await loaded(plain).send();
  const hidingCpu = await compare(setup, plain);
  const untilMs = performance.now() + RECORDED_WITHIN_MS;
  while ((await setup.recordedCalls()) !== answered && performance.now() < untilMs) await wait(100);
  const miscounted = Math.abs((await setup.recordedCalls()) - answered);
  const facts = factsOf(measured);
  const { litellmCpu, litellmFirstByte } = facts;
  return reportOf(options, context, undefined, {
    measured,
    facts: { ...facts, hidingCpu, ...(cpuOfOtherCheckout !== undefined && { cpuOfOtherCheckout }) },
    verdicts: [
      ...mandatoryVerdicts(measured),
      verdict('miscounted calls', miscounted, ['at most', 0, ''], true),
      verdict('devices without their hook', await setup.flaggedDevices(), ['at most', 0, ''], true),
      verdict('CPU / bare proxy', facts.ofBare, ['at most', OF_BARE_MAX, ' ×']),
      verdict('CPU with hideSecrets / without', hidingCpu, ['at most', HIDING_CPU_MAX, ' ×']),
      ...(litellmCpu === undefined || litellmFirstByte === undefined
        ? []
        : [
            verdict('LiteLLM CPU / Halos', litellmCpu, ['at least', 6, ' ×']),
            verdict('LiteLLM first byte / Halos', litellmFirstByte, ['at least', 6, ' ×']),
          ]),
    ],
  });
}
