import { defineRoute, type Route } from '../../../http/routes/route.js';
import { fields } from '../../../http/schema/schema.js';
import type { LocateArchived } from '../chain/by-ref-routes.js';
import { retention } from './contract.js';
import { archiveList, pages } from './schemas.js';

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
    return { status: 200, view: { ...pages.pageOf(found, limit, ({ file }) => file), obstacle } };
  },
});

export const retentionRoutes: readonly Route[] = [listArchives];

export const locateArchived: LocateArchived = (ask, name) => ask(retention).locate(name);
