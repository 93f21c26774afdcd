/** Response schemas of the console routes that combine data from several actors. */
import { array, boolean, enums, optional, string } from 'superstruct';
import { budget, budgetSpend, explainedSubject } from '#actors/budgets/schemas.js';
import { selfEnrollment } from '#actors/devices/schemas.js';
import { replicaStatus } from '#actors/leader/schemas.js';
import { accessRequest } from '#actors/requests/schemas.js';
import { session } from '#actors/sessions/schemas.js';
import { count, fields, name, opaque, time, userName, word } from '#http/schema/schema.js';
import { ROLES } from '#identity/roles.js';

const roles = array(enums(ROLES));
const { subject, limit, used, held, remaining, resetAt } = explainedSubject.schema;
const { id, signedInAt, expiresAt } = session.schema;

/** A subject of a budget that is charged for the caller's calls. */
export const ownBudget = fields({ budget, subject, limit, used, held, remaining, resetAt });

export const notice = fields({
  id: opaque(1_024, 'Show the notice once for each ID, until it expires.'),
  text: string(),
  path: optional(opaque(1_024, 'The console screen to link to, after the text.')),
  expiresAt: time('When the notice no longer applies, and its ID may be used again.'),
});

export const me = fields({
  kind: word(['user', 'token'], 'A signed-in user or an admin token.'),
  name: name('The user name, or the name of the token.'),
  roles,
  permanentRoles: roles,
  groups: session.schema.groups,
  session: optional(fields({ id, signedInAt, expiresAt })),
  grants: array(accessRequest),
  budgets: array(ownBudget),
  signInDueAt: optional(time('When the user’s devices need a new sign-in.')),
  leads: optional(array(name('A team that the user leads.'))),
  requestable: array(
    fields({
      kind: accessRequest.schema.kind,
      item: accessRequest.schema.item,
      seconds: count('The longest duration that can be requested.'),
    }),
  ),
  enrollment: selfEnrollment,
  demo: boolean(),
  version: name('The server version.'),
});

export const overviewProblem = fields({
  code: name('A stable name for the kind of problem, such as `gateway_lagging`.'),
  severity: word(['critical', 'warning'], 'Critical problems come first.'),
  title: string(),
  detail: string(),
  nextStep: string(),
  subject: optional(fields({ kind: name('Such as `gateway`.'), id: name('Its ID or name.') })),
});

/** The state of the whole installation. A count is absent if the caller may not see it. */
export const overview = fields({
  asOf: time('When the overview was assembled.'),
  problems: array(overviewProblem),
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
  policyCommit: optional(
    fields({
      branch: name('The branch that `halo policy sync` deploys.'),
      commit: name('The commit of this replica’s active policy.'),
      checkedAt: time('When the branch was last fetched.'),
    }),
  ),
  spend: array(budgetSpend),
});

export const searchResult = fields({
  kind: name('Such as `user`, `device` or `gateway`.'),
  id: string(),
  name: string(),
  state: name('Depends on the kind, such as `active` or `revoked`.'),
});

export const listedUser = fields({
  user: userName(),
  state: word(['active', 'deprovisioned', 'killed'], 'Only active users can authenticate.'),
  provisioned: boolean(),
  groups: array(name('A group, from SCIM or from the user’s latest sign-in.')),
  roles,
  devices: count('Devices that are not revoked.'),
  sessions: optional(count('Active sessions. Requires `admin`.')),
});
