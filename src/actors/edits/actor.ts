/**
 * The edits actor lets administrators change teams, roles and budgets in the console, although
 * those are defined in YAML files. It writes the file or opens a pull request. If it can do
 * neither, the administrator gets the change to apply by hand.
 *
 * Owns administrators' changes to the policy's files, from the request to the outcome. The request
 * is committed before any file changes, and after a crash the file shows what became of it. The
 * leader opens pull requests. The routes are in `src/apps/server/edits`, as a preview draws on many
 * modules.
 */
import { Outbox } from '#delivery/outbox/outbox.js';
import { type ForgeEnvironment, forgeDestination } from '#delivery/pull-requests/pull-requests.js';
import { teamsFile } from '#policy/files/teams-file.js';
import type { ActorDefinition } from '#runtime/actors/actor.js';
import { describe } from '#runtime/failure.js';
import { problemError } from '#runtime/problem.js';
import { MINUTE_MS } from '#runtime/time/units.js';
import { documentActor } from '#storage/writes/actors.js';
import { type EditMethod, edits } from './contract.js';
import { previewedEdit } from './file-edits.js';
import { editProblems } from './problems.js';
import { type EditablePolicy, EditProgress, type ProgressEnvironment } from './progress.js';
import {
  allOf,
  documentsOf,
  ENDED,
  ENDING,
  endEdit,
  findEdit,
  PENDING,
  PROPOSALS,
  requestEdit,
} from './state.js';

export interface EditsEnvironment extends ProgressEnvironment, ForgeEnvironment {
  readonly edits?: { readonly isEnabled: boolean; readonly isAlone: boolean };
}

/**
 * How often pending edits are reviewed. A server that makes no edits rarely has any: hand edits
 * that it waits for, and edits from before its settings changed.
 */
const REVIEW_EVERY_MS = { editing: 2_000, other: MINUTE_MS };

export function editsActor(environment: EditsEnvironment): ActorDefinition {
  const { store, clock, log, editablePolicy } = environment;
  const outbox = new Outbox(environment, forgeDestination(environment, PROPOSALS, previewedEdit));
  const progress = new EditProgress(environment);
  const isEditing = environment.forge !== undefined || environment.edits?.isEnabled === true;
  let reviewedAtMs = editablePolicy === undefined ? Infinity : -Infinity;
  let hasPending = false;
  const review = async (): Promise<void> => {
    reviewedAtMs = Infinity;
    hasPending = false;
    const wasPending = await progress.review().catch((error: unknown) => {
      log.warn({ error: describe(error) }, 'Pending edits of the policy could not be checked.');
    });
    if (wasPending) hasPending = true;
    reviewedAtMs = clock.monotonicMs();
  };
  return documentActor(edits, environment, () => {
    outbox.begin();
    return {
      reads: {
        plan: async (change) => {
          if (editablePolicy === undefined) {
            throw problemError(
              editProblems.policy_edit_rejected,
              'The server has no --policy-dir.',
            );
          }
          const teams = environment.settings.of(teamsFile).all.map(({ name }) => name);
          const plan = await editablePolicy.plan(change, teams);
          return { ...plan, ...(await methodFor(plan.checked.file, editablePolicy, environment)) };
        },
        list: async () => {
          const all = [...(await allOf(store, PENDING)), ...(await allOf(store, ENDED))];
          // An edit can end between the two reads.
          const distinct = [...new Map(all.map((edit) => [edit.id, edit])).values()];
          return progress.withPullRequests(distinct.sort((one, other) => other.atMs - one.atMs));
        },
        exists: async (id) => (await findEdit(store, id)) !== undefined,
      },
      tasks: {
        complete: (id) => {
          hasPending = true;
          return progress.complete(id);
        },
      },
      writes: {
        request: { rows: documentsOf, decide: requestEdit },
        end: { rows: documentsOf, decide: endEdit },
        forgetOverrides: {
          rows: (id) => [ENDING.key(id)],
          decide: (unit, id) => unit.deleteDocument(ENDING.key(id)),
        },
      },
      background: async () => {
        const pauseMs = REVIEW_EVERY_MS[isEditing || hasPending ? 'editing' : 'other'];
        // The review is not awaited, because it calls this actor.
        if (clock.monotonicMs() >= reviewedAtMs + pauseMs) void review();
        await outbox.refreshStatus();
      },
      close: () => outbox.end(),
      inspect: () => ({ deliveries: outbox.status() }),
    };
  });
}

/**
 * Chooses how an edit is made. If a forge such as GitHub is configured, Git has the policy, and a
 * local change would be lost.
 */
async function methodFor(
  file: string,
  policy: EditablePolicy,
  { forge, edits: options }: EditsEnvironment,
): Promise<EditMethod> {
  if (forge !== undefined) return { method: 'pull-request' };
  let whyManual = await policy.whyUnwritable(file);
  if (!options?.isAlone) whyManual = 'replicas on PostgreSQL need --forge-file';
  else if (!options.isEnabled) whyManual ??= 'HALO_POLICY_EDITS is not set';
  return whyManual === undefined ? { method: 'write' } : { method: 'manual', whyManual };
}
