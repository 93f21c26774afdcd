/**
 * Invariants of individual responses, checked as each is sent. The linearizability check
 * (`life-check.ts`) finds more, but only at the end and with longer reports.
 */
import { FAILURE_BURST } from '#actors/limiter/state.js';
import { READ_DEADLINE_MS, WRITE_DEADLINE_MS } from '#runtime/actors/actor.js';
import { FRESHNESS_MAX_MS } from '#runtime/streams/freshness.js';
import type { ClientRequest } from './forward-auth.js';
import { type Call, classifyResponse } from './history.js';
import { UNSTORABLE } from './simulated-store.js';

/** Slack after a deadline: the channel's grace, two of its timeout scans, and one iteration. */
const ANSWER_GRACE_MS = 1_050;

const READS: readonly ClientRequest['kind'][] = [
  'authenticate',
  'get',
  'list',
  'killList',
  'fail',
  'useToken',
];
/** Writes that are preceded by a read: two actor calls, each with its own deadline. */
const READ_THEN_WRITE: readonly ClientRequest['kind'][] = ['enroll', 'rotate'];
/** Calls that use the operator reserve, and must never be rejected as overloaded. */
const OPERATORS: readonly ClientRequest['kind'][] = [
  'revoke',
  'void',
  'kill',
  'lift',
  'revokeToken',
];

export class ResponseInvariants {
  /** When each revocation was acknowledged, for those that no restore can have undone. */
  private readonly revokedMs = new Map<string, number>();
  private readonly deviceOfToken = new Map<string, string>();
  private readonly killLists = new Map<string, string>();
  /** Failed attempts that one actor thread has allowed an address. */
  private readonly granted = new Map<string, number>();
  private restoredMs = 0;

  /** Forgets the writes that a restore may have undone. */
  restored(nowMs: number): void {
    this.restoredMs = nowMs;
    this.revokedMs.clear();
    this.deviceOfToken.clear();
    this.killLists.clear();
  }

  /** Describes the invariant that a response violates, if any. */
  broken(call: Call, heldMs: number): string | undefined {
    return (
      this.forbidden(call) ??
      this.late(call, heldMs) ??
      this.allowedAfterRevocation(call) ??
      this.noted(call)
    );
  }

  private forbidden(call: Call): string | undefined {
    const { request, answer } = call;
    const code = answer !== undefined && 'code' in answer ? answer.code : undefined;
    if (code === 'overloaded' && OPERATORS.includes(request.kind)) {
      return 'an operator was refused because others ask too much';
    }
    const text =
      request.kind === 'enroll' ? request.name : request.kind === 'void' ? request.user : '';
    const excused = text.includes(UNSTORABLE);
    if (code === 'internal_error' && excused) return undefined;
    return code === 'internal_error' || classifyResponse(call) === 'forbidden'
      ? `nothing that was asked explains the answer ${code}`
      : undefined;
  }

  private late({ request, beganMs, endedMs }: Call, heldMs: number): string | undefined {
    const deadlineMs =
      (READS.includes(request.kind) ? 0 : WRITE_DEADLINE_MS) +
      (READS.includes(request.kind) || READ_THEN_WRITE.includes(request.kind)
        ? READ_DEADLINE_MS
        : 0) +
      // An invalidated cache entry may cause another actor call within the freshness limit.
      (request.kind === 'authenticate' || request.kind === 'useToken' ? FRESHNESS_MAX_MS : 0);
    const tookMs = (endedMs ?? 0) - beganMs - heldMs;
    if (tookMs <= deadlineMs + ANSWER_GRACE_MS) return undefined;
    return `a response took ${tookMs.toFixed(0)} ms of its process's time`;
  }

  private allowedAfterRevocation({ answer, beganMs, endedMs = 0 }: Call): string | undefined {
    const allowed = answer && 'value' in answer ? answer.value.allowed : undefined;
    const revokedMs = allowed && this.revokedMs.get(allowed.id);
    if (revokedMs === undefined) return undefined;
    if (beganMs > revokedMs) return 'a revoked device was let in';
    return endedMs > revokedMs + FRESHNESS_MAX_MS
      ? `a device was let in ${(endedMs - revokedMs).toFixed(0)} ms after its revocation`
      : undefined;
  }

  /** Records the facts that constrain later responses. */
  private noted(call: Call): string | undefined {
    const { request, answer, beganMs, endedMs = 0 } = call;
    if (!answer || !('value' in answer) || beganMs <= this.restoredMs) return undefined;
    const { value } = answer;
    if (request.kind === 'revoke' && !this.revokedMs.has(request.id)) {
      this.revokedMs.set(request.id, endedMs);
    }
    if (request.kind === 'enroll' && value.device) {
      const known = this.deviceOfToken.get(request.token) ?? value.device.id;
      this.deviceOfToken.set(request.token, value.device.id);
      if (known !== value.device.id) return 'one token made two devices';
    }
    if (request.kind === 'fail' && call.actorThread > 0) {
      const name = `${call.replica} ${call.actorThread} ${request.address}`;
      const granted = (this.granted.get(name) ?? 0) + 1;
      this.granted.set(name, granted);
      // A run is shorter than the limiter's window, so the allowance is never refilled.
      if (granted > FAILURE_BURST) return `one replica allowed an address ${granted} failures`;
    }
    if (request.kind === 'killList') {
      const name = `${value.epoch} ${value.version}`;
      const entries = JSON.stringify(value.entries);
      const known = this.killLists.get(name) ?? entries;
      this.killLists.set(name, entries);
      if (known !== entries) return 'one version of the kill list has two contents';
    }
    return undefined;
  }
}
