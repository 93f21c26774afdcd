/** The routes that export the audit log or a period of it, with the archived records. */
import { optional, string } from 'superstruct';
import { HttpProblem } from '#http/problems/problem-details.js';
import { httpProblems } from '#http/problems/problems.js';
import { administrator, defineRoute } from '#http/routes/route.js';
import { fields, instant, instantMs, word } from '#http/schema/schema.js';
import { parseObject } from '#runtime/json.js';
import { auditChainer, type NoteExport } from '../contract.js';
import { auditProblems } from '../problems.js';
import { chainLines } from '../reading/chain-lines.js';
import { archivedBefore, joinOmissions, omissionBody } from '../reading/omissions.js';
import { type PeriodPlan, planPeriod, rangeLines, unavailable } from '../reading/period-export.js';
import { type LogContext, pageWithArchives } from '../reading/whole-log.js';
import { exportPlan } from '../schemas.js';
import { statementProblems, wrongQuery } from './route-parts.js';

/** Concurrent exports per thread. Each reads the whole log, so more would starve requests. */
const EXPORTS_MAX = 2;
const exporting = { count: 0 };

const periodQuery = fields({
  since: optional(instant('The start of the period. Default: the oldest record that is kept.')),
  until: optional(instant('The end of the period, which is exclusive.')),
  live: optional(word(['true'], 'Only the live log, without its archives. Not with a period.')),
});

async function planOf(
  context: LogContext,
  { since, until, live }: typeof periodQuery.TYPE,
): Promise<PeriodPlan> {
  if (live !== undefined) {
    if ((since ?? until) !== undefined) throw wrongQuery('live', 'absent with since or until');
    const [oldest] = await context.ask(auditChainer).records({ afterSeq: -1, limit: 1 });
    const archived = archivedBefore(oldest);
    return { from: oldest?.seq ?? 0, to: undefined, omitted: archived ? [archived] : [] };
  }
  if (since && until && instantMs(until) <= instantMs(since)) {
    throw wrongQuery('until', 'later than since');
  }
  return planPeriod(context, {
    ...(since && { fromMs: instantMs(since) }),
    ...(until && { untilMs: instantMs(until) }),
  });
}

const planExport = defineRoute({
  operationId: 'planAuditExport',
  summary: 'Get the size of an export, the key that verifies it, and what it would omit',
  method: 'GET',
  path: '/api/v1/audit/export-plan',
  callers: ['auditor'],
  repeat: 'slow',
  worksWithoutPolicy: true,
  query: periodQuery,
  answers: [{ status: 200, description: 'The export as it would be now.', body: exportPlan }],
  problems: [auditProblems.archive_unavailable],
  handle: async ({ query }, context) => {
    const { from, to, omitted } = await planOf(context, query);
    const first = await pageWithArchives(context, { afterSeq: from - 1, limit: 1 });
    if (first.omitted?.length) throw unavailable(first.omitted);
    const keyId = String(parseObject(first.records[0]?.text ?? '')?.['key_id'] ?? 'unknown');
    const body = {
      from,
      records: (to ?? first.head.seq + 1) + 1 - from,
      keyId,
      publicKey: context.auditArchives.publicKey(keyId),
      omitted: joinOmissions(omitted.map(omissionBody)),
    };
    return { status: 200, body };
  },
});

const exportAudit = defineRoute({
  operationId: 'exportAudit',
  summary: 'Export the audit log or a period as JSON Lines, for `halo-verify`',
  method: 'GET',
  path: '/api/v1/audit/export',
  callers: ['auditor'],
  repeat: 'slow',
  worksWithoutPolicy: true,
  writes: true,
  query: periodQuery,
  // Unknown parameters are ignored, as in the releases in which this route had none.
  ignoresUnknown: true,
  answers: [
    {
      status: 200,
      description:
        'One record per line. An export that does not end with a checkpoint was truncated, and ' +
        'its last line may give the `error`. The header `X-Halo-Omitted` names the earlier ' +
        'records that it lacks, such as `0-77 deleted`.',
      mediaType: 'application/x-ndjson',
      body: string(),
    },
  ],
  problems: [...statementProblems(), auditProblems.archive_unavailable],
  handle: async ({ caller, query }, context) => {
    const plan = await planOf(context, query);
    const omitted = joinOmissions(plan.omitted.map(omissionBody))
      .map(({ from, to, cause }) => `${from}-${to} ${cause}`)
      .join(', ');
    const headers = {
      'content-type': 'application/x-ndjson',
      'content-disposition': 'attachment; filename="evidence.jsonl"',
      ...(omitted && { 'x-halo-omitted': omitted }),
    };
    const period = query.live === undefined ? plan : undefined;
    const note = {
      by: administrator(caller),
      since: query.since ?? null,
      until: query.until ?? null,
    };
    const pieces = exportLines(context, note, period);
    return { status: 200, body: undefined, stream: { headers, pieces } };
  },
});

/** Streams up to a checkpoint, which gives the export a fixed end. */
async function* exportLines(
  context: LogContext,
  note: NoteExport,
  period: PeriodPlan | undefined,
): AsyncGenerator<Buffer> {
  if (exporting.count >= EXPORTS_MAX) {
    const detail = `${EXPORTS_MAX} exports are already running on this thread.`;
    throw new HttpProblem(httpProblems.overloaded, { detail, retryAfterSeconds: 5 });
  }
  exporting.count += 1;
  try {
    const audit = context.ask(auditChainer);
    await audit.noteExport(note);
    const to = period?.to ?? (await audit.checkpoint({ by: note.by })).seq;
    if (period === undefined) yield* chainLines((page) => audit.records(page), to);
    else yield* rangeLines(context, { from: period.from, to });
  } finally {
    exporting.count -= 1;
  }
}

export const exportRoutes = [planExport, exportAudit];
