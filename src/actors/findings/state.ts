/**
 * The stored findings: for each owner, one document with the open ones, and one with the IDs of
 * the closed ones. Lists read only the first kind, which most users do not have.
 */
import type { KeyPage } from '#http/routes/paging.js';
import { fromJson } from '#runtime/json.js';
import { problemError } from '#runtime/problem.js';
import { DAY_MS } from '#runtime/time/units.js';
import type { DocumentKey, Store } from '#storage/store.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import type { CloseFinding, Finding, NoteFinding } from './contract.js';
import { ownerIdIn, ownerIdOf } from './ids.js';
import { findingProblems } from './problems.js';

const OPEN_KIND = 'open-findings';
const CLOSED_KIND = 'closed-findings';
/** Nobody acts on a longer list, and an agent that prints a vault must not fill the audit log. */
export const OPEN_MAX = 20;
const CLOSED_MAX = 1_000;
/** A document of closed findings lasts this long after its last change. */
const CLOSED_KEPT_MS = 400 * DAY_MS;

export function documentsOf(findingId: string): [open: DocumentKey, closed: DocumentKey] {
  const id = ownerIdIn(findingId);
  return [
    { kind: OPEN_KIND, id },
    { kind: CLOSED_KIND, id },
  ];
}

function itemsIn<Item>(body: string | undefined): Item[] {
  return body === undefined ? [] : (fromJson(body) as Item[]);
}

export async function listFindings(
  store: Pick<Store, 'documents' | 'listDocuments'>,
  { user, after, limit }: KeyPage & { readonly user?: string | undefined },
): Promise<Finding[]> {
  // The cursor's owner can have further findings, so the list begins just before their document.
  const documents = await (user === undefined
    ? store.listDocuments(OPEN_KIND, ownerIdIn(after).slice(0, -1), limit + 1)
    : store.documents([{ kind: OPEN_KIND, id: ownerIdOf({ user }) }]));
  return documents
    .flatMap(({ body }) => itemsIn<Finding>(body))
    .filter(({ id }) => id > after)
    .sort((one, other) => (one.id < other.id ? -1 : 1))
    .slice(0, limit);
}

export function noteFinding(unit: OpenUnitOfWork, { ids, by, ...report }: NoteFinding): boolean {
  const [id] = ids;
  const [openKey, closedKey] = documentsOf(id);
  const open = itemsIn<Finding>(unit.document(openKey));
  const known = [...open.map((one) => one.id), ...itemsIn<string>(unit.document(closedKey))];
  if (ids.some((one) => known.includes(one))) return false;
  const newest = open.at(-1);
  if (newest !== undefined && open.length >= OPEN_MAX) {
    const marked = [...open.slice(0, -1), { ...newest, hasMore: true }];
    if (!newest.hasMore) unit.putDocument(openKey, JSON.stringify(marked), null);
    return false;
  }
  // The client chooses these two.
  const session = report.session && unit.evidence.mask('session', report.session);
  const tool = report.tool && unit.evidence.mask('tool', report.tool);
  const finding = { id, ...report, session, tool, foundAtMs: unit.nowMs };
  unit.putDocument(openKey, JSON.stringify([...open, finding]), null);
  const data = {
    finding: id,
    secretKind: report.kind,
    user: report.user ?? null,
    agent: report.agent ?? null,
    session: session ?? null,
    tool: tool ?? null,
    provider: report.provider,
  };
  unit.evidence.record({ kind: 'finding.opened', by, data });
  return true;
}

export function closeFinding(unit: OpenUnitOfWork, input: CloseFinding): Finding {
  const { id, resolution, ofUser, by } = input;
  const [openKey, closedKey] = documentsOf(id);
  const open = itemsIn<Finding>(unit.document(openKey));
  const finding = open.find((one) => one.id === id);
  if (finding === undefined || (ofUser ?? finding.user) !== finding.user) {
    throw problemError(findingProblems.finding_not_found);
  }
  const others = open.filter((one) => one !== finding);
  if (others.length === 0) unit.deleteDocument(openKey);
  else unit.putDocument(openKey, JSON.stringify(others), null);
  const closed = [...itemsIn<string>(unit.document(closedKey)), id].slice(-CLOSED_MAX);
  unit.putDocument(closedKey, JSON.stringify(closed), unit.nowMs + CLOSED_KEPT_MS);
  const data = { finding: id, secretKind: finding.kind, user: finding.user ?? null, resolution };
  unit.evidence.record({ kind: 'finding.closed', by, data });
  return finding;
}
