/**
 * Lists the approvals that wait for an approver. An approval’s document has only its status. What
 * was requested is in the audit record of the decision that opened it. That record’s ID (its "ref")
 * is also the document’s ID, so the functions here read both and join them.
 */

import { problemError } from '#runtime/problem.js';
import type { FoundEvidence } from '#storage/evidence-store.js';
import type { Store, StoredDocument } from '#storage/store.js';
import { shortened, summaryOfRecord } from '#summaries/summary.js';
import type { ListWaiting, WaitingApproval, WaitingPage } from './contract.js';
import { type DecodedDecision, decodedDecision } from './decision-events.js';
import { decisionProblems } from './problems.js';
import { APPROVAL_KINDS, type Approval, approvalKeys, approvalOf } from './state.js';

/** Limits per read and per page. Settled approvals stay for months and must be skipped. */
const DOCUMENTS_PER_READ = 500;
const DOCUMENTS_SCANNED_MAX = 5_000;

/**
 * Returns a page of pending approvals. After `DOCUMENTS_SCANNED_MAX` documents it returns what it
 * has, so a page can be short and still have `next`.
 */
export async function waitingApprovals(
  store: Store,
  { limit, after }: ListWaiting,
  isWanted: (approval: Approval) => boolean = () => true,
): Promise<WaitingPage> {
  const isListed = (approval: Approval): boolean =>
    approval.status === 'pending' && isWanted(approval);
  const items: WaitingApproval[] = [];
  let last = after;
  for (let scanned = 0; scanned < DOCUMENTS_SCANNED_MAX; scanned += DOCUMENTS_PER_READ) {
    const documents = await approvalsAfter(store, last);
    const pending = documents.filter(({ body }) => isListed(approvalOf(body)));
    // Reads one more than a page, which shows whether there is a next page.
    while (pending.length > 0 && items.length <= limit) {
      items.push(...(await described(store, pending.splice(0, limit + 1 - items.length))));
    }
    if (items.length > limit) {
      return { items: items.slice(0, limit), next: items[limit - 1]?.ref ?? after };
    }
    if (documents.length < DOCUMENTS_PER_READ) return { items };
    last = documents.at(-1)?.id ?? last;
  }
  return { items, next: last };
}

/** Describes approvals from their audit records, and omits one whose record is gone. */
async function described(
  store: Store,
  documents: readonly StoredDocument[],
): Promise<WaitingApproval[]> {
  const records = await store.evidence.findAll(documents.map(({ id }) => id));
  return documents.flatMap(({ id: ref, body }, at) => {
    const { expiresAtMs, isMasked: masked = false, wait } = approvalOf(body);
    const found = records[at];
    const text = found && textOf(found);
    const asked = text && decodedDecision(text);
    const summary = text && summaryOfRecord(text);
    if (!asked || !summary) return [];
    const waitsUntilMs = wait?.untilMs && Math.min(wait.untilMs, expiresAtMs);
    return { ref, asked, summary: shortened(summary), masked, expiresAtMs, waitsUntilMs };
  });
}

/** The next approvals of both kinds, in the order of their refs. */
async function approvalsAfter(store: Store, ref: string): Promise<readonly StoredDocument[]> {
  const lists = APPROVAL_KINDS.map((kind) => store.listDocuments(kind, ref, DOCUMENTS_PER_READ));
  const all = (await Promise.all(lists)).flat();
  return all.sort((one, other) => (one.id < other.id ? -1 : 1)).slice(0, DOCUMENTS_PER_READ);
}

export async function decisionOf(store: Store, ref: string): Promise<DecodedDecision | undefined> {
  const found = await store.evidence.find(ref);
  return found === undefined ? undefined : decodedDecision(textOf(found));
}

function textOf(found: FoundEvidence): string {
  return found.pending ? found.event.text : found.record.text;
}

/**
 * The devices whose users may not settle the approval. Throws `approval_unknown`, with the reason,
 * if there is no approval under this ref.
 */
export async function devicesOfApproval(store: Store, ref: string): Promise<readonly string[]> {
  const [document] = await store.documents(approvalKeys(ref));
  if (document !== undefined) return approvalOf(document.body).devices ?? [];
  const recorded = await decisionOf(store, ref);
  throw problemError(decisionProblems.approval_unknown, noApprovalReason(recorded));
}

function noApprovalReason(recorded: DecodedDecision | undefined): string {
  if (recorded === undefined) {
    return 'No decision has this ref. Refs are ev_ and a UUID, as returned with the decision.';
  }
  const { decision, expiresAtMs } = recorded;
  if (decision === 'needs_approval' && recorded.approval !== undefined) {
    return `The decision repeats a tool call whose approval is ${recorded.approval}: use that ref.`;
  }
  if (expiresAtMs === undefined) return `The decision is ${decision}: it needs no approval.`;
  if (recorded.by.type === 'workload') return 'The job no longer waits for this approval request.';
  const at = new Date(expiresAtMs).toISOString();
  return `The approval request expired unanswered at ${at}. Request the decision again.`;
}
