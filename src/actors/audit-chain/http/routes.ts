/**
 * The audit log's API: listing and searching records, and the administrators' checkpoints, key
 * rotations and acknowledgments of lost data.
 */
import { optional } from 'superstruct';
import { KIND_CHARACTERS_MAX, KIND_PATTERN } from '#audit/format/format.js';
import type { EvidenceFilter } from '#audit/format/lookup.js';
import { RULE_ID } from '#client/calls/call-rules.js';
import { httpProblems } from '#http/problems/problems.js';
import { type Answer, administrator, defineRoute } from '#http/routes/route.js';
import { bodyOf } from '#http/schema/info.js';
import {
  count,
  fields,
  instant,
  instantMs,
  integerBetween,
  nameWithText,
  textLike,
  userName,
  word,
} from '#http/schema/schema.js';
import { ENTITY_NAME, entityNamed } from '#policy/request/entity-name.js';
import { canonicalEntity } from '#policy/request/user-name.js';
import type { Ask } from '#runtime/actors/contract.js';
import { fromJson } from '#runtime/json.js';
import type { ChainedRecord } from '#storage/evidence-store.js';
import { type AuditPage, auditChainer } from '../contract.js';
import { auditProblems } from '../problems.js';
import { joinOmissions, omissionBody } from '../reading/omissions.js';
import { OUTCOMES, outcomeFilter } from '../reading/outcome-filter.js';
import type { PartyFilter } from '../reading/party-filter.js';
import { type LogContext, pageWithArchives, tailWithArchives } from '../reading/whole-log.js';
import {
  acceptedLosses,
  auditPage,
  type changeRequest,
  statementRecord,
  verification,
} from '../schemas.js';
import { brokenLogNextStep } from '../verification/broken-log.js';
import { byRefRoutes, type LocateArchived, recordText } from './by-ref-routes.js';
import { exportRoutes } from './export-routes.js';
import { archivesParameter, jsonMembers, statementProblems, wrongQuery } from './route-parts.js';

const PAGE_LIMIT_MAX = 500;
const PAGE_LIMIT_DEFAULT = 100;
/** The size limit of a page. A record can have 256 KiB, so 500 of them could reach 128 MiB. */
const PAGE_BYTES_MAX = 1024 * 1024;

type AuditQuery = {
  readonly [Name in 'kind' | 'principal' | 'decision' | 'since' | 'until']?: string | undefined;
};

export type ChangeRequest = typeof changeRequest.TYPE;

/** What only other modules know about the audit log's records. */
interface AuditSources {
  readonly locate: LocateArchived;
  /** Summarizes the calls that these records are about. */
  explain(
    ask: Ask,
    records: readonly ChainedRecord[],
  ): Promise<Pick<typeof auditPage.TYPE, 'summaries' | 'answers'>>;
  /** Finds who asked for the policy changes among these records. */
  findRequests(
    context: LogContext,
    records: readonly ChainedRecord[],
  ): Promise<readonly ChangeRequest[]>;
  /** Builds the filter for everything that concerns a user. */
  personFilter(ask: Ask, user: string): Promise<PartyFilter>;
}

const readAudit = ({ explain, findRequests, personFilter }: AuditSources) =>
  defineRoute({
    operationId: 'readAudit',
    summary: 'List audit records in order, or with `tail` the newest ones first',
    method: 'GET',
    path: '/api/v1/audit',
    callers: ['auditor'],
    worksWithoutPolicy: true,
    query: fields({
      after: optional(
        count(
          'Only records with a greater sequence number. If omitted, starts at the first record.',
        ),
      ),
      limit: optional(
        integerBetween(1, PAGE_LIMIT_MAX, 'Maximum records per page.', PAGE_LIMIT_DEFAULT),
      ),
      kind: optional(
        textLike(KIND_PATTERN, 'a kind such as device.revoked', 'Only records of this kind.'),
      ),
      principal: optional(
        textLike(
          ENTITY_NAME,
          'an entity such as Agent::a',
          'Only decisions for this principal, in the form `Type::id`.',
        ),
      ),
      decision: optional(
        word(OUTCOMES, 'Only decisions with this outcome. `would_deny` is of observe mode.'),
      ),
      actor: optional(nameWithText('Only events whose `by.id` is this user, token name or ID.')),
      target: optional(
        nameWithText('Only events that concern this ID, name, or target of a command.'),
      ),
      orTarget: optional(nameWithText('With `target`: also events that concern this ID.')),
      rule: optional(
        textLike(RULE_ID, 'the ID of a policy rule', 'Only decisions with this reason.'),
      ),
      user: optional(userName()),
      program: optional(
        textLike(
          /^[^\s\p{Cc}]{0,255}[^\s\p{Cc}/\\]$/u,
          'the name of a program, such as kubectl',
          'Only commands that run this program, anywhere in their command line.',
        ),
      ),
      exception: optional(
        nameWithText('Only calls that an exception allowed: its request’s ID, or its rule’s.'),
      ),
      omit: optional(word(['allowed'], 'Leaves out allowed calls and issued agent tokens.')),
      since: optional(instant('Only records at or after this time.')),
      until: optional(instant('Only records before this time.')),
      tail: optional(
        integerBetween(1, PAGE_LIMIT_MAX, 'Return this many of the newest records, newest first.'),
      ),
      before: optional(count('With `tail`: only records with a smaller sequence number.')),
      archives: archivesParameter,
    }),
    answers: [
      {
        status: 200,
        description:
          'Records as stored in the audit log. `verified` shows what this replica has verified, ' +
          'and whether it has found a changed record. `omitted` names what was not searched. ' +
          '`user` selects what a user, their devices and the agents that act for them did, and ' +
          'what was done to them, their devices, API keys, limits and requests.',
        body: auditPage,
      },
    ],
    caching: 'private-entity-tag',
    handle: async ({ query }, context) => {
      const live = context.ask(auditChainer);
      const hasArchives = query.archives === 'true';
      const { after, before, limit = PAGE_LIMIT_DEFAULT, tail, actor, target, rule } = query;
      const { user, program, exception } = query;
      const filter = {
        ...filterOf(query),
        ...(actor && { actor }),
        ...(target && { target, orTarget: query.orTarget }),
        ...(rule && { rule }),
        ...(user && (await personFilter(context.ask, user))),
        ...(program && { program }),
        ...(query.omit && { omitsAllowed: true }),
        ...(exception && { exception: exception.trim() }),
      };
      if (tail === undefined) {
        if (before !== undefined) throw wrongQuery('before', 'omitted unless tail is set');
        const read = { afterSeq: after ?? -1, limit, ...filter };
        const page = await (hasArchives ? pageWithArchives(context, read) : live.page(read));
        return { status: 200, body: pageBody(page, page.nextAfterSeq) };
      }
      for (const other of ['after', 'limit'] as const) {
        if (query[other] !== undefined) throw wrongQuery(other, 'omitted when tail is set');
      }
      const older = before === undefined ? {} : { beforeSeq: before };
      const read = { limit: tail, ...older, ...filter };
      const page = await (hasArchives ? tailWithArchives(context, read) : live.tail(read));
      const records = fitting(page.records);
      const summaries = await explain(context.ask, records);
      const requests = await findRequests(context, records);
      return { status: 200, body: pageBody(page, page.nextBeforeSeq, summaries, requests) };
    },
  });

/**
 * Converts the query to a filter. Absent fields are omitted, because an empty filter selects the
 * faster, unfiltered read.
 */
function filterOf({ kind, principal, decision, since, until }: AuditQuery): EvidenceFilter {
  if ((kind?.length ?? 0) > KIND_CHARACTERS_MAX) throw wrongQuery('kind', 'a shorter kind');
  const entity = principal === undefined ? undefined : entityNamed(principal);
  return {
    ...(kind === undefined ? {} : { kind }),
    ...(entity === undefined ? {} : { principal: canonicalEntity(entity) }),
    ...(decision === undefined ? {} : outcomeFilter(decision)),
    ...(since === undefined ? {} : { fromMs: instantMs(since) }),
    ...(until === undefined ? {} : { untilMs: instantMs(until) }),
  };
}

function pageBody(
  page: AuditPage,
  nextSeq: number | undefined,
  summaries: object = {},
  requests: readonly object[] = [],
): Buffer {
  const records = fitting(page.records);
  const cutAfter = records.length < page.records.length ? records.at(-1)?.seq : undefined;
  const next = cutAfter ?? nextSeq;
  const { head, searched } = page;
  const omitted = page.omitted?.length ? joinOmissions(page.omitted.map(omissionBody)) : undefined;
  const facts = jsonMembers({
    ...summaries,
    requests: requests.length > 0 ? requests : undefined,
    next,
    omitted,
    searched,
    head,
    verified: verifiedBody(page, records),
  });
  return Buffer.from(`{"items":[${records.map(recordText).join(',')}],${facts}}`);
}

function verifiedBody(page: AuditPage, returned: readonly ChainedRecord[]): object {
  const body = { upTo: page.verifiedUpTo, ...bodyOf(verification)(page.verification) };
  if (body.status !== 'broken') return body;
  const failedItems = returned.map(({ seq }) => seq).filter((seq) => page.failedSeqs.includes(seq));
  return { ...body, failedItems, nextStep: brokenLogNextStep(page.verification.failure?.check) };
}

/** The records that fit in a response, and at least one. */
function fitting(records: readonly ChainedRecord[]): readonly ChainedRecord[] {
  let bytes = 0;
  const end = records.findIndex(({ text }, index) => {
    bytes += Buffer.byteLength(text);
    return index > 0 && bytes > PAGE_BYTES_MAX;
  });
  return end === -1 ? records : records.slice(0, end);
}

const checkpoint = defineRoute({
  operationId: 'checkpointAudit',
  summary: 'Create a checkpoint that covers all chained records',
  method: 'POST',
  path: '/api/v1/audit/checkpoint',
  callers: ['admin'],
  fencing: 'none',
  worksWithoutPolicy: true,
  body: { struct: fields({}), example: {}, optional: true },
  answers: [
    {
      status: 200,
      description: 'The checkpoint record. Store it outside Halos.',
      body: statementRecord,
    },
  ],
  asks: 'read',
  problems: statementProblems(),
  handle: async ({ caller }, { ask }) =>
    statementResponse(await ask(auditChainer).checkpoint({ by: administrator(caller) })),
});

const rotateKey = defineRoute({
  operationId: 'rotateAuditKey',
  summary: 'Rotate to another key in the signing key file; both keys sign the rotation',
  method: 'POST',
  path: '/api/v1/audit/rotate-key',
  callers: ['admin'],
  fencing: 'grant',
  body: {
    struct: fields({
      nextKeyId: optional(
        textLike(
          /^[0-9a-f]{32}$/,
          'a key ID of 32 hexadecimal digits',
          'The key to rotate to. If omitted, the only other key in the file.',
        ),
      ),
    }),
    example: { nextKeyId: '0123456789abcdef0123456789abcdef' },
    optional: true,
  },
  answers: [
    {
      status: 200,
      description: 'The rotation record, signed by both keys.',
      body: statementRecord,
    },
  ],
  asks: 'read',
  problems: [...statementProblems(), httpProblems.evidence_invalid],
  handle: async ({ caller, body: { nextKeyId } }, { ask }) => {
    const next = nextKeyId === undefined ? {} : { nextKeyId };
    return statementResponse(
      await ask(auditChainer).rotateKey({ by: administrator(caller), ...next }),
    );
  },
});

const acceptRestore = defineRoute({
  operationId: 'acceptAuditRestore',
  summary: 'Accept that a restore lost published records, and record the loss',
  method: 'POST',
  path: '/api/v1/audit/accept-restore',
  callers: ['admin'],
  fencing: 'grant',
  worksWithoutPolicy: true,
  body: { struct: fields({}), example: {}, optional: true },
  answers: [
    { status: 200, description: 'The record that lists the lost records.', body: statementRecord },
  ],
  asks: 'read',
  problems: [...statementProblems(), auditProblems.chain_not_rewound],
  handle: async ({ caller }, { ask }) =>
    statementResponse(await ask(auditChainer).acceptRestore({ by: administrator(caller) })),
});

const acceptLoss = defineRoute({
  operationId: 'acceptLostWrites',
  summary: 'Acknowledge that a failover or restore lost writes, which ends that problem',
  method: 'POST',
  path: '/api/v1/audit/accept-loss',
  callers: ['admin'],
  fencing: 'grant',
  worksWithoutPolicy: true,
  body: { struct: fields({}), example: {}, optional: true },
  answers: [{ status: 200, description: 'No loss is reported anymore.', body: acceptedLosses }],
  asks: 'read',
  problems: [httpProblems.outcome_unknown],
  handle: async ({ caller }, { ask }) => {
    const { accepted, ref } = await ask(auditChainer).acceptLoss({ by: administrator(caller) });
    return { status: 200, body: { accepted }, ...(ref && { ref }) };
  },
});

function statementResponse({ seq, ref, hash, text }: ChainedRecord): Answer {
  const record = fromJson(text) as { readonly at: string };
  return { status: 200, body: { seq, hash, at: record.at, record }, ref };
}

export const auditRoutes = (sources: AuditSources) => [
  ...byRefRoutes(sources.locate),
  readAudit(sources),
  ...exportRoutes,
  checkpoint,
  rotateKey,
  acceptRestore,
  acceptLoss,
];
