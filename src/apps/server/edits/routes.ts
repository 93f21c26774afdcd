/**
 * The routes for policy edits, with which an administrator changes a team, a role, a budget or the
 * hooks' mode without editing YAML. An edit is previewed first. It is then applied by writing the
 * file, by opening a pull request, or by hand.
 */

import { hash } from 'node:crypto';
import { array, optional } from 'superstruct';
import {
  type EditMethod,
  type EditPlan,
  edits,
  type PolicyChange,
  type RequestEdit,
} from '#actors/edits/contract.js';
import { editProblems } from '#actors/edits/problems.js';
import {
  editPreview,
  fileDigest,
  policyChange,
  policyEdit,
  requestedEdit,
  roleHolder,
} from '#actors/edits/schemas.js';
import { rolesFile } from '#actors/sessions/settings.js';
import { httpProblems } from '#http/problems/problems.js';
import {
  asAdmin,
  defineRoute,
  type RouteContext,
  requirePermanentAdmin,
} from '#http/routes/route.js';
import { fields, nameWithText, yesOrNo } from '#http/schema/schema.js';
import { fieldProblem } from '#http/schema/validation.js';
import { ROLES } from '#identity/roles.js';
import { problemError } from '#runtime/problem.js';
import { publicTable } from './change-table.js';
import { effectsOf, errorsOf, limitChangesOf } from './consequences.js';
import { hidingOverrides } from './hiding-overrides.js';

const PATH = '/api/v1/policy/edits';
const EXAMPLE: PolicyChange = {
  team: { action: 'create', name: 'contractors', groups: ['okta-contractors'] },
};
const PLAN_PROBLEMS = [editProblems.policy_edit_rejected, httpProblems.permanent_role_needed];

function requireOneKind(change: PolicyChange): void {
  if (Object.values(change).filter(Boolean).length !== 1) {
    throw fieldProblem('body', '/change', 'must have one of team, role, budget and hooks');
  }
}

async function planOf(change: PolicyChange, context: RouteContext): Promise<EditPlan & EditMethod> {
  const plan = await context.ask(edits).plan(change);
  return { ...plan, errors: await errorsOf(plan, context) };
}

const previewEdit = defineRoute({
  operationId: 'previewPolicyEdit',
  summary: 'Show what a change of a team, a role, a budget or the hooks’ mode would do',
  method: 'POST',
  path: `${PATH}/preview`,
  callers: ['admin'],
  repeat: 'slow',
  fencing: 'none',
  asks: 'read',
  body: { struct: fields({ change: policyChange }), example: { change: EXAMPLE } },
  answers: [
    {
      status: 200,
      description: '`text` is the new file. Any of `errors` blocks the change.',
      body: editPreview,
    },
  ],
  problems: PLAN_PROBLEMS,
  handle: async ({ caller, body }, context) => {
    requirePermanentAdmin(caller);
    requireOneKind(body.change);
    const plan = await planOf(body.change, context);
    const { file, summary, before: digest } = plan.checked;
    const effects = await effectsOf(plan, context);
    const answer = { status: 200, info: { file, summary, digest, ...effects, ...plan } } as const;
    // The checks can take longer than an authentication stays fresh.
    return { whenLate: { recheck: async () => answer, undo: () => undefined }, ...answer };
  },
});

const applyEdit = defineRoute({
  operationId: 'applyPolicyEdit',
  summary: 'Make a previewed change, by writing its file or by opening a pull request',
  method: 'POST',
  path: PATH,
  callers: ['admin'],
  repeat: 'slow',
  // The digest does not order edits, because a file gets its digest back when one is reverted.
  fencing: 'mixed',
  // The change may have removed the caller's own role.
  isReceipt: true,
  body: {
    struct: fields({
      change: policyChange,
      digest: fileDigest,
      reason: nameWithText('Why.'),
      awaitHandEdit: optional(
        yesOrNo(
          'If the method is `manual`, waits up to a week for the file to get the change, and ' +
            'then ends the overrides that hide it.',
        ),
      ),
    }),
    example: { change: EXAMPLE, digest: '0'.repeat(64), reason: 'A new contract.' },
  },
  answers: [
    {
      status: 200,
      description: 'After a write, sent once the change is in effect, or else after 30 seconds.',
      body: requestedEdit,
    },
  ],
  problems: [...PLAN_PROBLEMS, editProblems.policy_edit_conflict, editProblems.policy_edit_manual],
  handle: async (call, context) => {
    const { ask, random } = context;
    requirePermanentAdmin(call.caller);
    const { change, digest, reason, awaitHandEdit = false } = call.body;
    requireOneKind(change);
    const admin = asAdmin(call);
    // A repeated request finds its edit, which it could not plan again on the changed file.
    const seed = admin.idempotency ? JSON.stringify(admin.idempotency) : random.bytes(16);
    const id = `edit_${hash('sha256', seed).slice(0, 24)}`;
    if (!(await ask(edits).exists(id))) {
      const plan = await planOf(change, context);
      const { checked, method } = applicable(plan, digest, awaitHandEdit);
      const { ending } = await hidingOverrides(plan, ask);
      const effects =
        method === 'pull-request' ? publicTable(await limitChangesOf(plan, ask, ending)) : '';
      await ask(edits).request({ id, reason, checked, method, effects, ending, ...admin });
    }
    const edit = await ask(edits).complete(id);
    if (edit.state !== 'abandoned') return { status: 200, info: edit };
    throw problemError(editProblems.policy_edit_rejected, `Nothing was changed: ${edit.detail}.`);
  },
});

/**
 * Returns how to apply a plan. Throws if the file has changed since the preview, or the plan has
 * errors.
 */
function applicable(
  { checked, errors, method, whyManual }: EditPlan & EditMethod,
  previewed: string,
  awaitHandEdit: boolean,
): Pick<RequestEdit, 'checked' | 'method'> {
  if (checked.before !== previewed) {
    throw problemError(editProblems.policy_edit_conflict, 'Go back, and preview the change again.');
  }
  if (errors.length > 0) throw problemError(editProblems.policy_edit_rejected, errors[0]);
  if (method !== 'manual' || awaitHandEdit) return { checked, method };
  throw problemError(editProblems.policy_edit_manual, `Edit the file by hand: ${whyManual}.`);
}

const listEdits = defineRoute({
  operationId: 'listPolicyEdits',
  summary: 'List pending changes of the policy’s files, and those that ended within a week',
  method: 'GET',
  path: PATH,
  callers: ['viewer'],
  answers: [
    { status: 200, description: 'Newest first.', body: fields({ items: array(policyEdit) }) },
  ],
  handle: async (_call, { ask }) => ({ status: 200, info: { items: await ask(edits).list() } }),
});

const listRoles = defineRoute({
  operationId: 'listRoles',
  summary: 'List the users and groups to which roles.yaml gives a role',
  method: 'GET',
  path: '/api/v1/roles',
  callers: ['viewer'],
  asks: 'nothing',
  answers: [{ status: 200, description: 'By role.', body: fields({ items: array(roleHolder) }) }],
  handle: (_call, { settings }) => {
    const { ofGroups, ofUsers } = settings.of(rolesFile);
    const holders = { group: ofGroups, user: ofUsers };
    const all = (['group', 'user'] as const).flatMap((kind) =>
      [...holders[kind]].flatMap(([name, roles]) => roles.map((role) => ({ role, kind, name }))),
    );
    const items = all.sort((one, other) => ROLES.indexOf(other.role) - ROLES.indexOf(one.role));
    return { status: 200, info: { items } };
  },
});

export const editRoutes = [previewEdit, applyEdit, listEdits, listRoles];
