/** Who requests a decision, and to whom its approval then belongs. */
import type { JsonObject } from '#audit/format/canonical-json.js';
import type { RouteCaller } from '#http/routes/route.js';
import type { Job } from '#identity/job.js';
import { type Requester, requesterOf } from '../devices/requester.js';

/** One run of a workload. The audit log's `by` names only the workload. */
export interface JobCaller {
  readonly type: 'workload';
  readonly id: string;
  readonly runKey: string;
}

export type DecisionCaller = Requester | JobCaller;

/** A caller as an approval stores it. */
export interface ApprovalCaller {
  readonly type: string;
  readonly id: string;
  readonly runKey?: string;
}

export function approvalCaller({ type, id, runKey }: ApprovalCaller): JsonObject & ApprovalCaller {
  return runKey === undefined ? { type, id } : { type, id, runKey };
}

export function isSameCaller(one: ApprovalCaller, other: ApprovalCaller): boolean {
  return one.type === other.type && one.id === other.id && one.runKey === other.runKey;
}

export function jobCaller({ workload, runKey }: Job): JobCaller {
  return { type: 'workload', id: workload, runKey };
}

export function decisionCallerOf(caller: RouteCaller): DecisionCaller {
  return caller.kind === 'agent' && caller.job ? jobCaller(caller.job) : requesterOf(caller);
}
