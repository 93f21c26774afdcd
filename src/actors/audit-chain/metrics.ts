/**
 * Turns the audit chainer's figures into Prometheus metrics, a field of `/v1/status`, and a reason
 * for `/readyz`.
 */
import type { MetricFamily, Sample } from '#http/metrics/families.js';
import { bodyOf } from '#http/schema/info.js';
import type { ActorSnapshot } from '#runtime/actors/actor-metrics.js';
import { type AuditFacts, auditChainer } from './contract.js';
import { auditProblems } from './problems.js';
import { verification } from './schemas.js';
import { brokenLogNextStep } from './verification/broken-log.js';

/** Returns the chainer's figures, or undefined while its thread does not respond. */
export function auditFacts(
  actors: readonly { readonly name: string; readonly facts: unknown }[],
): AuditFacts | undefined {
  const chainer = actors.find(({ name }) => name === auditChainer.name);
  const facts = chainer?.facts as AuditFacts | undefined;
  return facts !== undefined && 'lagRecords' in facts ? facts : undefined;
}

/** The status field, in the form of `verified` in a page of the audit log. */
export function verificationStatus(actors: readonly ActorSnapshot[]): {
  auditVerification?: object;
} {
  const facts = auditFacts(actors);
  if (facts === undefined) return {};
  const body = { upTo: facts.verifiedUpTo, ...bodyOf(verification)(facts.verification) };
  const { failure } = facts.verification;
  if (failure === undefined) return { auditVerification: body };
  return { auditVerification: { ...body, nextStep: brokenLogNextStep(failure.check) } };
}

/**
 * Returns why the replica is not ready, if the file backend has lost published records. It then
 * cannot record events, and so rejects every write.
 */
export function evidenceProblems(actors: readonly ActorSnapshot[]): string[] {
  const facts = auditFacts(actors);
  const isRewound =
    facts?.mode === 'direct' && facts.stopped.startsWith(auditProblems.chain_rewound.code);
  return isRewound ? [facts.stopped] : [];
}

/** Returns the metrics, or none while the chainer's thread does not respond. */
export function evidenceFamilies(actors: readonly ActorSnapshot[]): MetricFamily[] {
  const facts = auditFacts(actors);
  if (facts === undefined) return [];
  const one = (value: number): Sample[] => [{ labels: {}, value }];
  return [
    {
      name: 'halo_chain_lag_records',
      help: 'Durable audit events that are waiting to be chained.',
      type: 'gauge',
      samples: facts.lagRecords === null ? [] : one(facts.lagRecords),
    },
    {
      name: 'halo_chain_head_seq',
      help: 'Sequence number of the newest audit record; -1 if there is none.',
      type: 'gauge',
      samples: one(facts.headSeq),
    },
    {
      name: 'halo_chain_drained_total',
      help: 'Audit records chained by this replica.',
      type: 'counter',
      samples: one(facts.drained),
    },
    {
      name: 'halo_chain_drains_total',
      help: 'Transactions in which this replica chained audit records.',
      type: 'counter',
      samples: one(facts.drains),
    },
    {
      name: 'halo_chain_errors_total',
      help: 'Failed attempts by this replica to chain pending audit events.',
      type: 'counter',
      samples: one(facts.errors),
    },
    {
      name: 'halo_chain_stopped',
      help:
        '1 while chaining is stopped on this replica for any reason; /v1/status reports the ' +
        'reason.',
      type: 'gauge',
      samples: one(facts.stopped === '' ? 0 : 1),
    },
    {
      name: 'halo_chain_broken',
      help: '1 while this replica knows of a changed or missing audit record.',
      type: 'gauge',
      samples: one(facts.verification.status === 'broken' ? 1 : 0),
    },
    {
      name: 'halo_chain_verified_timestamp_seconds',
      help: 'When this replica last finished verifying the whole audit log; 0 if it has not yet.',
      type: 'gauge',
      samples: one(Math.floor((facts.verification.completedAtMs ?? 0) / 1_000)),
    },
  ];
}
