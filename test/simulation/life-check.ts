/** Checks all responses about one device against the reference model. */
import type { DeviceInfo } from '#actors/devices/contract.js';
import { READ_DEADLINE_MS } from '#runtime/actors/actor.js';
import { FRESHNESS_MAX_MS, READ_LEASE_MS } from '#runtime/streams/freshness.js';
import { type Step, unexplained } from './explain.js';
import type { ClientRequest } from './forward-auth.js';
import { type Call, classifyResponse, describeCall } from './history.js';
import {
  applyBackupEvent,
  type LifeState,
  learn,
  learnView,
  NO_LIFE,
  outcomesOf,
} from './reference.js';
import type { World } from './world.js';

/**
 * How long after a timeout a call may still take effect: its process may have been paused before
 * the commit, and storage may be slow. If the response was lost in transit or with its process, any
 * effect has already happened.
 */
const EFFECT_LATE_MAX_MS = 10_000;

/** Calls that remove a device's access. */
const REVOKES = new Set<ClientRequest['kind']>(['revoke', 'rotate', 'kill']);

/** Calls shown in a failure. A contradiction rarely involves calls further apart. */
const SHOWN_MAX = 60;

/** Device names start with their lifecycle number, so that list entries can be attributed. */
export function deviceName(life: number, suffix: string): string {
  return `${life}/${suffix}`;
}

/** The number of the lifecycle that the device belongs to. */
export function lifeOf(view: DeviceInfo): number {
  return Number(view.name.split('/')[0]);
}

/** Describes an inconsistency in one lifecycle's responses, or returns undefined. */
export function wrongAbout(world: World, life: number): string | undefined {
  const user = world.userOfLife.get(life) ?? '';
  const steps = stepsOf(world, life, user);
  const found = unexplained(steps, NO_LIFE);
  if (!found) return undefined;
  const untilMs = Math.max(...found.stuck.map(({ endedMs }) => endedMs));
  const before = steps.filter(({ beganMs }) => beganMs <= untilMs).slice(-SHOWN_MAX);
  const reason = found.gaveUp ? 'too many orders to look at them all' : 'no order explains them';
  return [
    `the responses about device ${life} contradict each other: ${reason}.`,
    `At best it comes to ${JSON.stringify(found.state)}`,
    'and then none of these fits:',
    ...found.stuck.map(({ label }) => `  ${label}`),
    `What was asked about it until then (the last ${before.length}):`,
    ...before.map(({ label }) => `  ${label}`),
  ].join('\n');
}

function stepsOf(world: World, life: number, user: string): Step<LifeState>[] {
  const { calls, backupEvents } = world.history;
  const unconfirmedPossible = calls.some(
    ({ request, life: whose }) =>
      whose === life &&
      request.kind === 'enroll' &&
      (request.key ?? request.deviceKey) !== undefined,
  );
  const steps: Step<LifeState>[] = [];
  for (const { kind, atMs } of backupEvents) {
    steps.push({
      label: `${atMs.toFixed(3)} ${kind}`,
      name: `${atMs} ${kind}`,
      beganMs: atMs,
      endedMs: atMs,
      optional: false,
      isPure: () => false,
      after: (state) => [applyBackupEvent(state, kind)],
    });
  }
  for (const call of calls) {
    if (concerns(call, life, user))
      steps.push(...callSteps(world, call, user, unconfirmedPossible));
    if (call.request.kind === 'list') steps.push(...listSteps(call, life, user));
  }
  return steps.sort((one, other) => one.beganMs - other.beganMs);
}

function concerns({ request, life: whose }: Call, life: number, user: string): boolean {
  if (whose === life) return true;
  if (request.kind === 'void') return request.user === user;
  if (request.kind !== 'kill' && request.kind !== 'lift') return false;
  return request.target.kind === 'user' && request.target.id === user;
}

function callSteps(
  world: World,
  call: Call,
  user: string,
  unconfirmedPossible: boolean,
): Step<LifeState>[] {
  const { request, answer, number, beganMs } = call;
  const responseClass = classifyResponse(call);
  if (responseClass === 'nothing' || responseClass === 'forbidden') return [];
  const value = answer && 'value' in answer ? answer.value : undefined;
  const code = answer && 'code' in answer ? answer.code : undefined;
  const unknown = responseClass === 'unknown';
  const late = unknown && code !== 'stale' && (call.endedMs ?? 0) - beganMs >= READ_DEADLINE_MS;
  // A call that removes access must take effect one read lease before its response.
  const waitedMs = value !== undefined && REVOKES.has(request.kind) ? READ_LEASE_MS : 0;
  const endedMs = (call.endedMs ?? 0) + (late ? EFFECT_LATE_MAX_MS : -waitedMs);
  // An allow must reflect a state from the last second before it was sent, and from at most one
  // read lease before the request.
  const sinceMs = value?.allowed
    ? Math.max(beganMs - READ_LEASE_MS, endedMs - FRESHNESS_MAX_MS)
    : beganMs;
  const secret = value?.token ?? value?.credential ?? `lost-${number}`;
  const circumstances = { moment: world.storeTime.during(sinceMs, endedMs), user, secret };
  const restored = world.history.backupEvents.some(
    ({ kind, atMs }) => kind === 'restore' && atMs >= sinceMs && atMs <= endedMs,
  );
  const isPure = (state: LifeState): boolean =>
    responseClass === 'rejected' ||
    request.kind === 'get' ||
    (request.kind === 'authenticate' &&
      (!unconfirmedPossible || (!restored && state.device?.unconfirmed === false)));
  if (unknown && (request.kind === 'get' || isPure(NO_LIFE))) return [];
  return [
    {
      label: describeCall(call),
      name: JSON.stringify([sinceMs, endedMs, request, answer]),
      beganMs: sinceMs,
      endedMs,
      optional: unknown,
      isPure,
      after: (state) =>
        outcomesOf(state, request, circumstances).flatMap((outcome) => {
          if (unknown) return outcome.rejectedWith === undefined ? [outcome.state] : [];
          if (value === undefined) return outcome.rejectedWith === code ? [outcome.state] : [];
          if (outcome.rejectedWith !== undefined) return [];
          return learn(outcome.state, request, value, user) ?? [];
        }),
    },
  ];
}

/** What a list implies about one device: its state or, if the list is complete, its absence. */
function listSteps(call: Call, life: number, user: string): Step<LifeState>[] {
  const { request, answer, beganMs, endedMs = 0 } = call;
  const value = answer && 'value' in answer ? answer.value : undefined;
  if (request.kind !== 'list' || value?.items === undefined) return [];
  const views = value.items.filter((view) => lifeOf(view) === life);
  const whole =
    request.after === 0 &&
    value.next === undefined &&
    (request.user === undefined || request.user === user);
  if (views.length === 0 && !whole) return [];
  return [
    {
      label: describeCall({ ...call, answer: { value: { items: views } } }),
      name: `list ${call.number}`,
      beganMs,
      endedMs,
      optional: false,
      isPure: () => true,
      after: (state) => {
        const [view, ...more] = views;
        if (view === undefined) return state.device ? [] : [state];
        const learnt = more.length > 0 ? undefined : learnView(state, view, user);
        return learnt ? [learnt] : [];
      },
    },
  ];
}
