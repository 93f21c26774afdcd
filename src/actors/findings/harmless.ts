/**
 * Stores the values that were marked as harmless, which gateways neither hide nor report, and the
 * key of their fingerprints. A mark is in the document of the owner whose finding it was.
 *
 * The key is random and permanent. One that was derived from the signing key would change every
 * placeholder, and end every mark, at a rotation.
 */

import { problemError } from '#runtime/problem.js';
import type { DocumentKey, Store } from '#storage/store.js';
import { DocumentKind } from '#storage/writes/document-kind.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import type { CloseFinding, Finding, FingerprintKey } from './contract.js';
import { ownerIdIn } from './ids.js';
import { findingProblems } from './problems.js';

export interface Mark extends Finding {
  readonly fingerprint: string;
}

/** Every gateway keeps all marks in memory, so each owner's are limited. */
export const MARKS_MAX = 200;
const DOCUMENTS_PER_PAGE = 200;
const KEY_ID = 'current';

export const MARKS = new DocumentKind<Mark[]>('harmless-values', null);
const KEY = new DocumentKind<FingerprintKey>('fingerprint-key', null);

export const KEY_DOCUMENT: DocumentKey = KEY.key(KEY_ID);

export async function readKey(store: Store): Promise<FingerprintKey | null> {
  return (await KEY.read(store, [KEY_ID])).get(KEY_ID) ?? null;
}

/** Stores the proposed key unless another replica was first, and returns the one that counts. */
export function createKey(unit: OpenUnitOfWork, key: string): FingerprintKey {
  const proposed = { key, version: '0' };
  const stored = KEY.get(unit, KEY_ID);
  if (stored === undefined) KEY.put(unit, KEY_ID, proposed);
  return stored ?? proposed;
}

export async function allFingerprints(store: Store): Promise<string[]> {
  const marks: Mark[][] = [];
  for (let after = ''; ;) {
    const page = await MARKS.list(store, after, DOCUMENTS_PER_PAGE);
    marks.push(...page.values());
    if (page.size < DOCUMENTS_PER_PAGE) return marks.flat().map(({ fingerprint }) => fingerprint);
    after = [...page.keys()].at(-1) ?? '';
  }
}

/** Marks a finding's value, or changes whom its mark covers. */
export function mark(
  unit: OpenUnitOfWork,
  finding: Finding,
  fingerprint: string,
  { by, isForEveryone }: CloseFinding,
): Finding {
  const owner = ownerIdIn(finding.id);
  const marks = MARKS.get(unit, owner) ?? [];
  const known = marks.find(({ id }) => id === finding.id);
  // Marking a value again never takes it away from the other users.
  if (known?.harmless?.everyone || known?.fingerprint === fingerprint) return finding;
  const others = marks.filter((one) => one !== known);
  if (others.length >= MARKS_MAX) throw problemError(findingProblems.harmless_values_full);
  const { hasMore: _, ...kept } = finding;
  const harmless = { everyone: isForEveryone, markedBy: by.id, markedAtMs: unit.nowMs };
  const marked = { ...kept, harmless };
  putMarks(unit, owner, [...others, { ...marked, fingerprint }]);
  unit.evidence.record({ kind: 'finding.marked', by, data: eventDataOf(marked) });
  return marked;
}

/** Removes a mark. A user cannot remove one that an administrator has set for everyone. */
export function unmark(
  unit: OpenUnitOfWork,
  { id, ofUser, by }: Pick<CloseFinding, 'id' | 'ofUser' | 'by'>,
): Finding {
  const owner = ownerIdIn(id);
  const marks = MARKS.get(unit, owner) ?? [];
  const known = marks.find((one) => one.id === id);
  const isOwn = known?.user === ofUser && !known?.harmless?.everyone;
  if (known === undefined || (ofUser !== undefined && !isOwn)) {
    throw problemError(findingProblems.finding_not_found, 'It has no mark that you can remove.');
  }
  const others = marks.filter((one) => one !== known);
  putMarks(unit, owner, others);
  unit.evidence.record({ kind: 'finding.unmarked', by, data: eventDataOf(known) });
  return withoutFingerprint(known);
}

export function withoutFingerprint({ fingerprint: _, ...finding }: Mark): Finding {
  return finding;
}

/** Also changes the version, from which gateways learn that they must read the marks again. */
function putMarks(unit: OpenUnitOfWork, owner: string, marks: Mark[]): void {
  if (marks.length === 0) unit.deleteDocument(MARKS.key(owner));
  else MARKS.put(unit, owner, marks);
  const stored = KEY.get(unit, KEY_ID);
  if (stored === undefined) return;
  // The count alone could repeat after a restore, and the time alone within one commit.
  const count = Number.parseInt(stored.version, 10) + 1;
  KEY.put(unit, KEY_ID, { ...stored, version: `${count}-${unit.nowMs}` });
}

function eventDataOf({ id, kind, user, harmless }: Finding) {
  const everyone = harmless?.everyone === true;
  return { finding: id, secretKind: kind, user: user ?? null, everyone };
}
