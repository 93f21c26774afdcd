/** The routes that list audit archives, and accept that missing ones were moved. */

import { optional } from 'superstruct';
import { ARCHIVE_NAME_PATTERN } from '#audit/format/format.js';
import { httpProblems } from '#http/problems/problems.js';
import { administrator, defineRoute } from '#http/routes/route.js';
import { fields, nameWithText, textLike } from '#http/schema/schema.js';
import type { LocateArchived } from '../audit-chain/http/by-ref-routes.js';
import { retention } from './contract.js';
import { archiveList, movedArchives, pages } from './schemas.js';

const listArchives = defineRoute({
  operationId: 'listAuditArchives',
  summary: 'List the files that audit records were archived to, oldest first',
  method: 'GET',
  path: '/api/v1/audit/archives',
  callers: ['auditor'],
  query: fields(pages.query),
  answers: [{ status: 200, description: 'One page.', body: archiveList }],
  handle: async ({ query }, { ask }) => {
    const { limit, after = '' } = pages.parse(query);
    const found = await ask(retention).archives({ after, limit: limit + 1 });
    const obstacle = (await ask(retention).obstacle()) ?? undefined;
    return { status: 200, info: { ...pages.pageOf(found, limit, ({ file }) => file), obstacle } };
  },
});

const acceptMovedArchives = defineRoute({
  operationId: 'acceptMovedAuditArchives',
  summary: 'Accept that the missing archives were moved on purpose, so that retention resumes',
  method: 'POST',
  path: '/api/v1/audit/accept-moved',
  callers: ['admin'],
  fencing: 'grant',
  body: {
    struct: fields({
      reason: nameWithText('Where the archives are now.'),
      through: optional(
        textLike(ARCHIVE_NAME_PATTERN, 'the file name of an archive', 'The last one to accept.'),
      ),
    }),
    example: { reason: 'Moved to the bucket audit-2025' },
  },
  answers: [
    { status: 200, description: 'The archives that were accepted, if any.', body: movedArchives },
  ],
  asks: 'read',
  problems: [httpProblems.outcome_unknown],
  handle: async ({ caller, body }, { ask }) => {
    const files = await ask(retention).acceptMoved({ by: administrator(caller), ...body });
    return { status: 200, info: { files } };
  },
});

export const retentionRoutes = [listArchives, acceptMovedArchives];

export const locateArchived: LocateArchived = (ask, name) => ask(retention).locate(name);
