/** Response schemas of the overview. */

import { array, boolean, optional, string } from 'superstruct';
import { budgetSpend } from '#actors/budgets/schemas.js';
import { replicaStatus } from '#actors/leader/schemas.js';
import { count, fields, name, time, word, yesOrNo } from '#http/schema/schema.js';
import { hookMode, policyCommit } from '../policy/schemas.js';

export const overviewProblem = fields({
  code: name('A stable name for the kind of problem, such as `gateway_lagging`.'),
  severity: word(['critical', 'warning'], 'Critical problems come first.'),
  title: string(),
  detail: string(),
  nextStep: string(),
  subject: optional(fields({ kind: name('Such as `gateway`.'), id: name('Its ID or name.') })),
  silent: optional(yesOrNo('True if `halo_problems` omits it, so that it raises no alert.')),
});

/** The state of the whole installation. A count is absent if the caller may not see it. */
export const overview = fields({
  asOf: time('When the overview was assembled.'),
  problems: array(overviewProblem),
  hooks: optional(hookMode),
  counts: fields({
    devices: optional(count('Devices that are not revoked.')),
    revokedDevices: optional(count('Revoked devices.')),
    gateways: optional(count('All gateways.')),
    connectedGateways: optional(count('Gateways with an open connection.')),
    laggingGateways: optional(count('Connected gateways behind the current kill list.')),
    kills: optional(count('Active kills.')),
    budgets: optional(count('Budgets of the active policy.')),
    pendingRequests: optional(count('Pending access requests.')),
    pendingApprovals: optional(count('Pending decisions, counted up to 100. Requires `approver`.')),
  }),
  replicas: array(fields({ ...replicaStatus.schema, current: boolean() })),
  policyCommit: optional(policyCommit),
  spend: array(budgetSpend),
});
