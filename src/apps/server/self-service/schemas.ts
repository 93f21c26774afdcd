/** Response schemas of the routes for users' own identity, budgets and notices. */
import { array, boolean, enums, optional, string } from 'superstruct';
import { budget, explainedSubject } from '#actors/budgets/schemas.js';
import { selfEnrollment } from '#actors/devices/schemas.js';
import { accessRequest } from '#actors/requests/schemas.js';
import { session } from '#actors/sessions/schemas.js';
import { refusal } from '#http/schema/refusal.js';
import { count, fields, name, opaque, time, word } from '#http/schema/schema.js';
import { ROLES } from '#identity/roles.js';

const roles = array(enums(ROLES));
const { subject, limit, used, held, remaining, resetAt } = explainedSubject.schema;
const { id, signedInAt, expiresAt } = session.schema;

/** A subject of a budget that is charged for the caller's calls. */
export const ownBudget = fields({ budget, subject, limit, used, held, remaining, resetAt });

export const notice = fields({
  id: opaque(1_024, 'Show the notice once for each ID, until it expires.'),
  text: string(),
  session: optional(name('Show the notice only in this session.')),
  path: optional(opaque(1_024, 'The console screen to link to, after the text.')),
  expiresAt: time('When the notice no longer applies, and its ID may be used again.'),
});

const requestRefusals = optional(fields({ request: refusal }));

export const me = fields({
  kind: word(['user', 'token'], 'A signed-in user or an admin token.'),
  name: name('The user name, or the name of the token.'),
  roles,
  permanentRoles: roles,
  groups: session.schema.groups,
  session: optional(fields({ id, signedInAt, expiresAt })),
  grants: array(accessRequest),
  budgets: array(fields({ ...ownBudget.schema, refusals: requestRefusals })),
  signInDueAt: optional(time('When the user’s devices need a new sign-in.')),
  leads: optional(array(name('A team that the user leads.'))),
  waitingForLead: optional(count('For a lead: the pending requests of their teams, up to 100.')),
  requestable: array(
    fields({
      kind: accessRequest.schema.kind,
      item: accessRequest.schema.item,
      seconds: count('The longest duration that can be requested.'),
      refusals: requestRefusals,
    }),
  ),
  enrollment: selfEnrollment,
  /** The operations for which a role alone does not decide. */
  refusals: optional(fields({ editPolicy: refusal, issueOwnKey: refusal, issueAnyKey: refusal })),
  demo: boolean(),
  version: name('The server version.'),
});
