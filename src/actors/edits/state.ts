/**
 * How an edit, an administrator's change to a policy file, is stored: as a document that records
 * what was asked for and how it ended. The files remain the only settings.
 */

import type { Party } from '#audit/format/event.js';
import { code, ProposalQueue } from '#delivery/pull-requests/proposal.js';
import { DAY_MS } from '#runtime/time/units.js';
import type { DocumentKey, Store } from '#storage/store.js';
import { SERVER } from '#storage/writes/audit-event-kinds.js';
import { DocumentKind } from '#storage/writes/document-kind.js';
import { requireInOrder } from '#storage/writes/object-versions.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import type { BudgetSubject } from '../budgets/contract.js';
import type { CheckedChange, EndEdit, PolicyEdit, RequestEdit } from './contract.js';
import { titleOf } from './file-edits.js';

export type StoredEdit = CheckedChange & Omit<PolicyEdit, 'pullRequest'>;

export const PENDING = new DocumentKind<StoredEdit>('policy-edit', null);
export const ENDED = new DocumentKind<StoredEdit>('policy-edit-ended', 7 * DAY_MS);
export const PROPOSALS = new ProposalQueue<CheckedChange>('policy-edit');

/** The overrides that end once an edit is loaded. Those set after `atMs` were never previewed. */
export interface EndingOverrides {
  readonly id: string;
  readonly subjects: readonly BudgetSubject[];
  readonly by: Party;
  readonly atMs: number;
}

/**
 * The budget overrides (limits set at runtime) that would hide an edit, and must be removed once it
 * is loaded. They are stored apart from the edit, which can end before its file is loaded.
 */
export const ENDING = new DocumentKind<EndingOverrides>('policy-edit-overrides', null);

const PAGE_SIZE = 500;

export function documentsOf({ id }: { readonly id: string }): DocumentKey[] {
  return [PENDING.key(id), ENDED.key(id), ENDING.key(id)];
}

export async function findEdit(store: Store, id: string): Promise<StoredEdit | undefined> {
  return (await PENDING.read(store, [id])).get(id) ?? (await ENDED.read(store, [id])).get(id);
}

export async function allOf<One extends { readonly id: string }>(
  store: Store,
  kind: DocumentKind<One>,
): Promise<One[]> {
  const all: One[] = [];
  for (;;) {
    const page = await kind.list(store, all.at(-1)?.id ?? '', PAGE_SIZE);
    all.push(...page.values());
    if (page.size < PAGE_SIZE) return all;
  }
}

export function requestEdit(unit: OpenUnitOfWork, request: RequestEdit): void {
  const { id, checked, method, reason, by, idempotency, effects, ending = [] } = request;
  // `answered` throws if the idempotency key was used for another request.
  unit.values.answered(idempotency);
  if (PENDING.get(unit, id) ?? ENDED.get(unit, id)) return;
  const { file, summary, before, after } = checked;
  const { team, budget, role, hooks } = checked.change;
  // Any change of a team or a budget may free someone, because both also carry restrictions.
  if (role?.action !== 'remove' && hooks?.mode !== 'enforce') requireInOrder(unit, request);
  const subject = (team ?? budget ?? role)?.name ?? null;
  const data = { edit: id, file, summary, subject, method, reason, before, after };
  unit.evidence.record({ kind: 'policy.edit-requested', by, data });
  unit.values.storeResponse(idempotency, { id });
  const atMs = unit.nowMs;
  PENDING.put(unit, id, { id, method, state: 'pending', by: by.id, atMs, ...checked });
  if (ending.length > 0) ENDING.put(unit, id, { id, subjects: ending, by, atMs });
  if (method !== 'pull-request') return;
  const why = unit.evidence.mask('reason', reason);
  const body = [
    code(summary),
    ...(effects ? [effects] : []),
    `Requested by ${code(by.id)}, with the reason ${code(why)}.`,
  ].join('\n\n');
  const proposal = {
    key: id,
    atMs,
    title: titleOf(checked.change),
    body,
    summary,
    change: checked,
  };
  for (const queued of PROPOSALS.open(proposal, true))
    unit.putDocument(queued, queued.body, queued.expiresAtMs);
}

export function endEdit(unit: OpenUnitOfWork, { id, failure }: EndEdit): void {
  const edit = PENDING.get(unit, id);
  if (edit === undefined) return;
  const { file, summary } = edit;
  const outcome = failure === undefined ? 'applied' : 'abandoned';
  const data = { edit: id, file, summary, outcome, detail: failure ?? null };
  unit.evidence.record({ kind: 'policy.edit-ended', by: SERVER, data });
  unit.deleteDocument(PENDING.key(id));
  ENDED.put(unit, id, { ...edit, state: outcome, ...(failure && { detail: failure }) });
}
