/**
 * Stores findings: secrets that gateways have seen in model calls. A finding is open if the secret
 * reached a provider, hidden if the gateway replaced it first, and closed once a user has dealt
 * with it. Each owner (a user or an agent) has three documents: the open findings, the IDs of the
 * closed ones, and the hidden ones. `details.ts` and `harmless.ts` add one more each.
 */

import { OPEN_FINDINGS_MAX } from '#client/secret-findings.js';
import { problemError } from '#runtime/problem.js';
import { DAY_MS } from '#runtime/time/units.js';
import type { DocumentKey, Store } from '#storage/store.js';
import { DocumentKind } from '#storage/writes/document-kind.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import type {
  CloseFinding,
  Finding,
  ListFindings,
  NoteFinding,
  NoteOutcome,
  UnmarkValue,
} from './contract.js';
import { DETAILS, detailsOf, putDetails, withPlaces } from './details.js';
import { MARKS, mark, unmark, withoutFingerprint } from './harmless.js';
import { ownerIdIn, ownerIdOf } from './ids.js';
import { findingProblems } from './problems.js';

/** The most further providers that a finding lists: more than a gateway usually has. */
const OTHER_PROVIDERS_MAX = 16;
const CLOSED_MAX = 1_000;
/** The most hidden findings per owner. A displaced one is reported to the user again. */
const HIDDEN_MAX = 200;
/** A document of closed or hidden findings lasts this long after its last change. */
const CLOSED_KEPT_MS = 400 * DAY_MS;

const OPEN = new DocumentKind<Finding[]>('open-findings', null);
const CLOSED = new DocumentKind<string[]>('closed-findings', CLOSED_KEPT_MS);
const HIDDEN = new DocumentKind<Finding[]>('hidden-findings', CLOSED_KEPT_MS);

export function documentsOf(findingId: string): DocumentKey[] {
  const owner = ownerIdIn(findingId);
  return [OPEN, CLOSED, HIDDEN, DETAILS, MARKS].map((kind) => kind.key(owner));
}

export async function listFindings(store: Store, page: ListFindings): Promise<Finding[]> {
  return withPlaces(store, await pageOf(OPEN, store, page));
}

export async function listHarmless(store: Store, page: ListFindings): Promise<Finding[]> {
  return (await pageOf(MARKS, store, page)).map(withoutFingerprint);
}

export async function listHidden(store: Store, page: ListFindings): Promise<Finding[]> {
  const found: Finding[] = [];
  for (let { after } = page; found.length < page.limit;) {
    const hidden = await pageOf(HIDDEN, store, { ...page, after });
    const leaked = await leakedIds(store, [...new Set(hidden.map(({ id }) => ownerIdIn(id)))]);
    found.push(...hidden.filter(({ id }) => !leaked.has(id)));
    if (hidden.length < page.limit) break;
    after = hidden.at(-1)?.id ?? '';
  }
  return withPlaces(store, found.slice(0, page.limit));
}

/** Returns the IDs of the owners' open findings, which stored data can list as hidden ones too. */
async function leakedIds(store: Store, owners: readonly string[]): Promise<Set<string>> {
  const open = await OPEN.read(store, owners);
  return new Set([...open.values()].flat().map(({ id }) => id));
}

async function pageOf<Item extends Finding>(
  kind: DocumentKind<Item[]>,
  store: Store,
  { user, after, limit }: ListFindings,
): Promise<Item[]> {
  // The cursor's owner can have further findings, so the list begins just before their document.
  const documents = await (user === undefined
    ? kind.list(store, ownerIdIn(after).slice(0, -1), limit + 1)
    : kind.read(store, [ownerIdOf({ user })]));
  return [...documents.values()]
    .flat()
    .filter(({ id }) => id > after)
    .sort((one, other) => (one.id < other.id ? -1 : 1))
    .slice(0, limit);
}

/** Stores a reported secret with its details, which a known finding gets too if it lacks them. */
export function noteFinding(unit: OpenUnitOfWork, input: NoteFinding): NoteOutcome {
  const { sealedFingerprints, place: reportedPlace, ...report } = input;
  const owner = ownerIdIn(report.ids[0]);
  const marks = MARKS.get(unit, owner) ?? [];
  if (marks.some(({ id }) => report.ids.includes(id))) return 'known';
  const outcome = storeFinding(unit, report);
  const listed = [...(OPEN.get(unit, owner) ?? []), ...(HIDDEN.get(unit, owner) ?? [])];
  const { id } = listed.find((one) => report.ids.includes(one.id)) ?? {};
  if (id !== undefined && (outcome === 'new' || detailsOf(unit, id) === undefined)) {
    const place = reportedPlace && unit.evidence.mask('place', reportedPlace);
    putDetails(unit, id, { sealedFingerprints, place }, [...listed, ...marks]);
  }
  return outcome;
}

/** Stores a secret as open or hidden. A hidden secret that later leaks becomes open. */
function storeFinding(
  unit: OpenUnitOfWork,
  input: Omit<NoteFinding, 'sealedFingerprints' | 'place'>,
): NoteOutcome {
  const { ids, by, hidden, ...report } = input;
  const [id] = ids;
  const owner = ownerIdIn(id);
  const open = OPEN.get(unit, owner) ?? [];
  const known = open.find((one) => ids.includes(one.id));
  if (known !== undefined) {
    const updated = hidden ? known : withProvider(known, report.provider);
    if (updated !== known) OPEN.put(unit, owner, open.with(open.indexOf(known), updated));
    return 'known';
  }
  // A closed secret that is hidden later is listed again, so that its value can still be marked.
  if (!hidden && CLOSED.get(unit, owner)?.some((one) => ids.includes(one))) return 'known';
  // The client chooses the session and the tool's name, so both are masked.
  const session = report.session && unit.evidence.mask('session', report.session);
  const tool = report.tool && unit.evidence.mask('tool', report.tool);
  // JSON omits the fields that are undefined.
  const finding = { id, ...report, session, tool, foundAtMs: unit.nowMs } as Finding;
  const allHidden = HIDDEN.get(unit, owner) ?? [];
  const otherHidden = allHidden.filter((one) => !ids.includes(one.id));
  const wasHidden = otherHidden.length < allHidden.length;
  if (hidden) {
    // While the list is incomplete, this may be a leaked secret that did not fit.
    if (open.some(({ hasMore }) => hasMore)) return 'known';
    if (!wasHidden) HIDDEN.put(unit, owner, [...allHidden, finding].slice(-HIDDEN_MAX));
    return wasHidden ? 'known' : 'new';
  }
  if (wasHidden) putList(unit, HIDDEN, owner, otherHidden);
  if (open.length >= OPEN_FINDINGS_MAX) {
    if (!open.some(({ hasMore }) => hasMore)) OPEN.put(unit, owner, markedIncomplete(open));
    return 'full';
  }
  OPEN.put(unit, owner, [...open, finding]);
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
  return 'new';
}

function withProvider(finding: Finding, provider: string): Finding {
  const { otherProviders = [] } = finding;
  const isListed = finding.provider === provider || otherProviders.includes(provider);
  if (isListed || otherProviders.length >= OTHER_PROVIDERS_MAX) return finding;
  return { ...finding, otherProviders: [...otherProviders, provider] };
}

/** Sets `hasMore` on the last finding, to show that further ones did not fit. */
function markedIncomplete(open: readonly Finding[]): Finding[] {
  return open.map((one) => (one === open.at(-1) ? { ...one, hasMore: true } : one));
}

export function closeFinding(unit: OpenUnitOfWork, input: CloseFinding): Finding {
  const { id, resolution, ofUser, fingerprints, isForEveryone } = input;
  const owner = ownerIdIn(id);
  const isWanted = (one: Finding) => one.id === id && (ofUser ?? one.user) === one.user;
  const open = OPEN.get(unit, owner)?.find(isWanted);
  if (open !== undefined) closeOpen(unit, open, input);
  const hidden = HIDDEN.get(unit, owner) ?? [];
  const marked = MARKS.get(unit, owner)?.filter(isWanted).map(withoutFingerprint).at(0);
  const finding =
    open ?? (resolution === 'harmless' ? (marked ?? hidden.find(isWanted)) : undefined);
  if (finding === undefined) {
    const detail = hidden.some(isWanted)
      ? 'This secret was hidden, and needs no rotation.'
      : undefined;
    throw problemError(findingProblems.finding_not_found, detail);
  }
  if (fingerprints === undefined) {
    if (open !== undefined && !isForEveryone) return finding;
    throw problemError(findingProblems.finding_not_markable);
  }
  const place = detailsOf(unit, id)?.place;
  const fingerprint = isForEveryone ? fingerprints.shared : fingerprints.own;
  const result = mark(unit, { ...finding, ...(place && { place }) }, fingerprint, input);
  const otherHidden = hidden.filter((one) => one.id !== id);
  if (otherHidden.length < hidden.length) putList(unit, HIDDEN, owner, otherHidden);
  return result;
}

function closeOpen(unit: OpenUnitOfWork, finding: Finding, { resolution, by }: CloseFinding): void {
  const { id, kind, user = null } = finding;
  const owner = ownerIdIn(id);
  const others = (OPEN.get(unit, owner) ?? []).filter((one) => one.id !== id);
  putList(unit, OPEN, owner, finding.hasMore ? markedIncomplete(others) : others);
  CLOSED.put(unit, owner, [...(CLOSED.get(unit, owner) ?? []), id].slice(-CLOSED_MAX));
  const data = { finding: id, secretKind: kind, user, resolution };
  unit.evidence.record({ kind: 'finding.closed', by, data });
}

/** Removes a value's mark, and opens its finding, because gateways have sent it meanwhile. */
export function unmarkValue(unit: OpenUnitOfWork, input: UnmarkValue): Finding {
  const unmarked = unmark(unit, input);
  const { harmless: _, place: __, ...finding } = unmarked;
  const owner = ownerIdIn(finding.id);
  const closed = CLOSED.get(unit, owner) ?? [];
  const others = closed.filter((id) => id !== finding.id);
  if (others.length < closed.length) putList(unit, CLOSED, owner, others);
  const open = (OPEN.get(unit, owner) ?? []).filter(({ id }) => id !== finding.id);
  const isFull = open.length >= OPEN_FINDINGS_MAX;
  OPEN.put(unit, owner, isFull ? markedIncomplete(open) : [...open, finding]);
  return unmarked;
}

/** An empty list has no document, because a page of documents must not come up short of items. */
function putList<Item>(
  unit: OpenUnitOfWork,
  kind: DocumentKind<Item[]>,
  owner: string,
  items: Item[],
): void {
  if (items.length === 0) unit.deleteDocument(kind.key(owner));
  else kind.put(unit, owner, items);
}
