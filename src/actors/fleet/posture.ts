/**
 * Evaluates a device's posture from its last report, the rules of `posture.yaml` and the release
 * pointer. Each problem adds a reason. With no reason, the device is `compliant`. A definite
 * failure (`FAILURES`) makes it `noncompliant`, and anything missing or expired makes it `unknown`.
 *
 * A report is the set of facts that a device sends about itself. The release pointer is a signed
 * statement of the release that devices must run.
 */

import { isSignIn } from '#identity/agent-sign-in.js';
import { revocationOf } from '../devices/generations.js';
import { type Device, isKilled } from '../devices/views/state.js';
import type { DevicePosture, Posture, Reason, Report, UserPosture } from './contract.js';
import { validPointer } from './pointer/record.js';
import { checkRules, factOf, isMasked } from './rules.js';
import { POSTURES } from './schemas.js';
import type { PostureSettings, ReleaseSettings } from './settings.js';
import type { FleetState } from './state.js';

/** The state and the policy at one time of the storage clock. */
export interface Snapshot {
  readonly state: FleetState;
  readonly settings: PostureSettings | null;
  readonly nowMs: number;
}

/** The release state that a report implies, and when that result expires. */
interface ReleaseCheck {
  readonly release: DevicePosture['release'];
  readonly reason?: Reason;
  readonly untilMs?: number;
}

const RELEASE_FACT = 'releaseDigest';
const NO_RELEASE: ReleaseCheck = { release: 'unknown' };
const FAILURES: ReadonlySet<Reason['code']> = new Set([
  'revoked',
  'killed',
  'rule_failed',
  'release_outdated',
]);

const RUN_DAEMON =
  'Run `halod run --once` on the device, or keep it reporting with `halod service install`.';
const REVOKED: Reason = { code: 'revoked', detail: 'The device was revoked.' };
const KILLED: Reason = { code: 'killed', detail: 'The device or its user is on the kill list.' };
const NO_POLICY: Reason = {
  code: 'no_policy',
  detail: 'The server has not loaded a posture.yaml.',
};
const NO_DEVICES: Reason = { code: 'no_devices', detail: 'The user has no devices.' };
const MISSING: Reason = {
  code: 'report_missing',
  detail: 'The device has never reported.',
  hint: RUN_DAEMON,
};
const SIGN_IN: Reason = {
  code: 'report_missing',
  detail: 'A coding agent’s own sign-in sends no reports.',
  hint: 'Ask your Halos administrator how to enroll this machine as a device.',
};
const STALE: Reason = {
  code: 'report_stale',
  detail: 'The device’s last report is too old.',
  hint: RUN_DAEMON,
};
const NO_POINTER: Reason = {
  code: 'release_unknown',
  detail: 'The server has no valid release pointer.',
  hint: 'Ask an administrator to check the release registry.',
};
const NO_DIGEST: Reason = {
  code: 'release_unknown',
  detail: `${RELEASE_FACT} was not reported, or is not a digest.`,
  fact: RELEASE_FACT,
};

/** Rule results by policy and report, so that counting a fleet does not repeat them. */
const checked = new WeakMap<PostureSettings, WeakMap<Report, readonly Reason[]>>();
const PASSED: readonly Reason[] = [];

function ruleReasons(settings: PostureSettings, report: Report, device: Device): readonly Reason[] {
  let ofPolicy = checked.get(settings);
  if (ofPolicy === undefined) {
    ofPolicy = new WeakMap();
    checked.set(settings, ofPolicy);
  }
  const known = ofPolicy.get(report);
  if (known !== undefined) return known;
  const reasons = checkRules(settings.rules, report.data, device.platform);
  ofPolicy.set(report, reasons.length === 0 ? PASSED : reasons);
  return reasons;
}

/** Evaluates one device. Pass `report` to use one that is not committed yet. */
export function postureOf(
  at: Snapshot,
  device: Device,
  report = at.state.deviceReports.get(device.id),
): DevicePosture {
  const { state, settings, nowMs } = at;
  const reasons: Reason[] = [];
  if (revocationOf(state.devices, device) !== undefined) reasons.push(REVOKED);
  else if (isKilled(state.devices, device, nowMs)) reasons.push(KILLED);
  const freshUntilMs = (report?.receivedAtMs ?? 0) + (settings?.maxAgeMs ?? 0);
  let check = NO_RELEASE;
  if (settings === null) reasons.push(NO_POLICY);
  else if (report === undefined) reasons.push(isSignIn(device) ? SIGN_IN : MISSING);
  else if (nowMs >= freshUntilMs) reasons.push(STALE);
  else {
    reasons.push(...ruleReasons(settings, report, device));
    if (settings.release !== undefined) check = checkRelease(at, settings.release, report);
    if (check.reason !== undefined) reasons.push(check.reason);
  }
  const result: { -readonly [Name in keyof DevicePosture]: DevicePosture[Name] } = {
    posture: postureFor(reasons),
    release: check.release,
    reasons,
    asOfMs: nowMs,
  };
  if (report !== undefined) result.reportedAtMs = report.receivedAtMs;
  if (reasons.length === 0) result.validUntilMs = Math.min(freshUntilMs, check.untilMs ?? Infinity);
  return result;
}

function postureFor(reasons: readonly Reason[]): Posture {
  if (reasons.length === 0) return 'compliant';
  return reasons.some(({ code }) => FAILURES.has(code)) ? 'noncompliant' : 'unknown';
}

function checkRelease(at: Snapshot, release: ReleaseSettings, report: Report): ReleaseCheck {
  const pointer = validPointer(at.state.pointer, release, at.nowMs);
  if (pointer === undefined) return { release: 'unknown', reason: NO_POINTER };
  const digest = factOf(report.data, RELEASE_FACT);
  if (typeof digest !== 'string' || isMasked(digest))
    return { release: 'unknown', reason: NO_DIGEST };
  if (digest === pointer.digest) return { release: 'current', untilMs: pointer.expiresAtMs };
  const previous = pointer.previous.find((one) => one.digest === digest && at.nowMs < one.untilMs);
  if (previous !== undefined) {
    return { release: 'current', untilMs: Math.min(previous.untilMs, pointer.expiresAtMs) };
  }
  const reason: Reason = {
    code: 'release_outdated',
    detail: 'The device runs an outdated release.',
    fact: RELEASE_FACT,
    hint: `Update to version ${pointer.version}.`,
  };
  return { release: 'outdated', reason };
}

/**
 * The worst posture among the unrevoked devices under any of the user's linked names. Sign-ins do
 * not count, because they cannot report.
 */
export function userPostureOf(at: Snapshot, user: string): UserPosture {
  const { devices, bindings } = at.state;
  let worst: UserPosture | undefined;
  for (const ordinal of bindings.namesOf(user).flatMap((name) => devices.ordinalsOf(name))) {
    const device = devices.byOrdinal[ordinal];
    if (device === undefined || isSignIn(device) || revocationOf(devices, device)) continue;
    const found = postureOf(at, device);
    if (worst === undefined || isWorse(found.posture, worst.posture)) {
      worst = { ...found, device: device.id };
    }
  }
  return (
    worst ?? { posture: 'unknown', release: 'unknown', reasons: [NO_DEVICES], asOfMs: at.nowMs }
  );
}

function isWorse(one: Posture, other: Posture): boolean {
  return POSTURES.indexOf(one) > POSTURES.indexOf(other);
}
