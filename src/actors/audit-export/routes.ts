import { defineRoute } from '#http/routes/route.js';
import { auditExport } from './contract.js';
import { sinkList } from './schemas.js';

const listSinks = defineRoute({
  operationId: 'listAuditSinks',
  summary: 'List audit export sinks and their progress',
  method: 'GET',
  path: '/api/v1/audit/sinks',
  callers: ['auditor'],
  answers: [
    {
      status: 200,
      description: 'The sinks configured on this replica.',
      body: sinkList,
    },
  ],
  handle: async (_call, { ask }) => ({
    status: 200,
    info: { items: await ask(auditExport).sinks() },
  }),
});

export const auditSinkRoutes = [listSinks];
