/**
 * The routes that look up one audit record by its ref, the ID that a write's response returns. An
 * auditor gets the record. A gateway or a device gets only the position of its own decisions.
 */
import { boolean, optional } from 'superstruct';
import { HttpProblem } from '#http/problems/problem-details.js';
import { defineRoute } from '#http/routes/route.js';
import { fields, integerOrNull, name } from '#http/schema/schema.js';
import type { Ask } from '#runtime/actors/contract.js';
import { isRecord, parseJson, parseObject } from '#runtime/json.js';
import type { ChainedRecord, FoundEvidence } from '#storage/evidence-store.js';
import { type Requester, requesterOf } from '../../devices/requester.js';
import { auditChainer, type CheckedEvidence, type EvidenceName } from '../contract.js';
import { auditProblems } from '../problems.js';
import { unavailable } from '../reading/period-export.js';
import type { AuditArchives } from '../reading/whole-log.js';
import { listedRecord } from '../schemas.js';
import { brokenLogNextStep } from '../verification/broken-log.js';
import { archivesParameter, jsonMembers } from './route-parts.js';

const ALL_DIGITS = /^\d{1,16}$/;

/** Explains where retention has put a record; null if it has not moved it. */
export type LocateArchived = (ask: Ask, name: EvidenceName) => Promise<string | null>;

function byRef<Path extends string>(path: Path, operationId: string, locate: LocateArchived) {
  return defineRoute({
    operationId,
    summary: 'Get an audit record by ref or sequence number, or follow the caller’s own decision',
    method: 'GET',
    path,
    callers: ['gateway', 'device', 'auditor'],
    worksWithoutPolicy: true,
    sites: [],
    sample: { ref: '7' },
    pathParameters: fields({
      ref: name('A ref, or a sequence number if it consists only of digits.'),
    }),
    query: fields({ archives: archivesParameter }),
    // Unknown parameters are ignored, as in the releases in which this route had none.
    ignoresUnknown: true,
    answers: [
      {
        status: 200,
        description:
          'The record, or confirmation that the event is durable and waiting to be chained. A ' +
          'gateway or device finds only its own decisions, and gets no record.',
        body: fields({
          ref: name('The ref.'),
          seq: integerOrNull(
            0,
            'The record’s sequence number; null while it is waiting to be chained.',
          ),
          pending: boolean(),
          record: optional(listedRecord),
          failedCheck: optional(name('Set if the record fails this check: it was changed.')),
        }),
      },
    ],
    problems: [
      auditProblems.evidence_unknown,
      auditProblems.evidence_archived,
      auditProblems.archive_unavailable,
    ],
    handle: async ({ caller, path: { ref }, query }, { ask, auditArchives }) => {
      if (caller.kind === 'gateway' || caller.kind === 'device') {
        return { status: 200, body: await ownDecision(ask, requesterOf(caller), ref) };
      }
      const found = await ask(auditChainer).find(nameOf(ref));
      if (found !== null) return { status: 200, body: foundBody(found) };
      const detail = await locate(ask, nameOf(ref));
      if (detail === null) throw await notFound(ask, nameOf(ref));
      if (query.archives !== 'true') {
        throw new HttpProblem(auditProblems.evidence_archived, { detail });
      }
      const record = await findArchived(auditArchives, nameOf(ref));
      return { status: 200, body: foundBody({ pending: false, record }) };
    },
  });
}

async function findArchived(archives: AuditArchives, name: EvidenceName): Promise<ChainedRecord> {
  const filter = 'ref' in name ? name : {};
  const to = 'ref' in name ? Infinity : name.seq;
  let from = 'ref' in name ? 0 : name.seq;
  for (;;) {
    const search = { filter, from, to, isBack: false, limit: 1 };
    const { records, omitted, next } = await archives.search(search);
    if (records[0] !== undefined) return records[0];
    if (omitted.length > 0) throw unavailable(omitted);
    if (next === undefined) throw new HttpProblem(auditProblems.evidence_unknown);
    from = next + 1;
  }
}

/**
 * Builds the error for a record that was not found. It reads at the record's position, which makes
 * the replica notice and report a record that was deleted.
 */
async function notFound(ask: Ask, name: EvidenceName): Promise<HttpProblem> {
  if ('ref' in name) return new HttpProblem(auditProblems.evidence_unknown);
  const { seq } = name;
  const { records, verification } = await ask(auditChainer).page({ afterSeq: seq - 1, limit: 1 });
  const isSkipped = (records[0]?.seq ?? seq) > seq;
  if (!isSkipped || (verification.failure?.seq ?? Infinity) > seq) {
    return new HttpProblem(auditProblems.evidence_unknown);
  }
  const detail = `Audit record ${seq} was removed. ${brokenLogNextStep()}`;
  return new HttpProblem(auditProblems.evidence_unknown, { detail });
}

/**
 * Returns the position of the caller's own decision. Any other record is unknown, including an
 * archived one, whose caller cannot be checked.
 */
async function ownDecision(ask: Ask, { type, id }: Requester, ref: string): Promise<object> {
  const found = await ask(auditChainer).find(nameOf(ref));
  const text = found === null ? '' : (found.pending ? found.event : found.record).text;
  const { kind, by } = parseObject(text) ?? {};
  const isOwn = kind === 'decision.made' && isRecord(by) && by['type'] === type && by['id'] === id;
  if (found === null || !isOwn) throw new HttpProblem(auditProblems.evidence_unknown);
  return positionOf(found);
}

function nameOf(text: string): EvidenceName {
  if (!ALL_DIGITS.test(text)) return { ref: text };
  const number = Number(text);
  if (!Number.isSafeInteger(number)) throw new HttpProblem(auditProblems.evidence_unknown);
  return { seq: number };
}

function positionOf(found: FoundEvidence): object {
  if (found.pending) return { ref: found.event.ref, seq: null, pending: true };
  return { ref: found.record.ref, seq: found.record.seq, pending: false };
}

function foundBody(found: CheckedEvidence): object {
  if (found.pending) return positionOf(found);
  const facts = jsonMembers({ ...positionOf(found), failedCheck: found.failedCheck });
  return Buffer.from(`{${facts},"record":${recordText(found.record)}}`);
}

/** The record's exact stored text, or a `damaged` placeholder if it is not valid JSON. */
export function recordText({ seq, ref, text }: ChainedRecord): string {
  return parseJson(text) === undefined ? JSON.stringify({ seq, ref, damaged: true }) : text;
}

export const byRefRoutes = (locate: LocateArchived) => [
  byRef('/v1/evidence/by-ref/{ref}', 'evidenceByRef', locate),
  byRef('/api/v1/evidence/by-ref/{ref}', 'evidenceByRefUnderApi', locate),
];
