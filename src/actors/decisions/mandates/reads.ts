/**
 * The decisions actor's reads of stored mandates, and of the audit log's ID, which is their `aud`.
 */

import { KIND_CHECKPOINT } from '#audit/format/format.js';
import { httpProblems } from '#http/problems/problems.js';
import { fromJson } from '#runtime/json.js';
import { problemError } from '#runtime/problem.js';
import type { EvidenceStore } from '#storage/evidence-store.js';
import type { Store } from '#storage/store.js';
import type { FindMandates } from '../hooks/contract.js';
import type { ListMandates, MandateInfo, MandatePage } from './contract.js';
import { mandateProblems } from './problems.js';
import { MANDATE_KIND, mandateInfo, mandateKey, mandateOf, type Standing } from './state.js';

const DOCUMENTS_PER_READ = 500;
/** Bounds the work for one page of a filtered list. */
const DOCUMENTS_SCANNED_MAX = 5_000;
/** Limits the result of `findMandates`, because the decision locks every mandate found. */
const FOUND_MAX = 16;

export async function readMandate(store: Store, id: string, at: Standing): Promise<MandateInfo> {
  const [document] = await store.documents([mandateKey(id)]);
  if (document === undefined) throw problemError(mandateProblems.mandate_unknown);
  return mandateInfo(mandateOf(document.body), at);
}

export async function listMandates(
  store: Store,
  { after, limit, status }: ListMandates,
  at: Standing,
): Promise<MandatePage> {
  const items: MandateInfo[] = [];
  const size = status === undefined ? limit + 1 : DOCUMENTS_PER_READ;
  let last = after;
  for (let scanned = 0; scanned < DOCUMENTS_SCANNED_MAX; scanned += size) {
    const documents = await store.listDocuments(MANDATE_KIND, last, size);
    for (const { id, body } of documents) {
      const info = mandateInfo(mandateOf(body), at);
      const matches = status === undefined || (info.status === 'active') === (status === 'active');
      if (matches && items.length === limit) return { items, last };
      if (matches) items.push(info);
      last = id;
    }
    if (documents.length < size) return { items };
  }
  return { items, last };
}

/** Finds the mandates that may cover a hook call, which cannot name one. Earliest expiry first. */
export async function findMandates(
  store: Store,
  { agent, user, resource }: FindMandates,
  at: Standing,
): Promise<string[]> {
  const all = { after: '', limit: DOCUMENTS_SCANNED_MAX, status: 'active' } as const;
  const names = user === undefined ? [] : at.state.links.namesOf(user);
  return (await listMandates(store, all, at)).items
    .filter((one) => one.agent.type === agent.type && one.agent.id === agent.id)
    .filter((one) => one.user === undefined || names.includes(one.user))
    .filter((one) =>
      one.resources.some(({ type, id }) => type === resource.type && id === resource.id),
    )
    .sort((one, other) => one.expiresAtMs - other.expiresAtMs)
    .slice(0, FOUND_MAX)
    .map(({ id }) => id);
}

/** Returns the chain ID: the hash of the log's first record. If archived, a checkpoint names it. */
export async function chainIdOf(evidence: EvidenceStore): Promise<string> {
  const [first] = await evidence.page(-1, 1);
  if (first?.seq === 0) return first.hash;
  const from = (await evidence.head()).seq + 1;
  const filter = { kind: KIND_CHECKPOINT };
  const [checkpoint] = (await evidence.search({ filter, from, isBack: true, limit: 1 })).records;
  if (checkpoint !== undefined) {
    return (fromJson(checkpoint.text) as { data: { chain: string } }).data.chain;
  }
  const detail = 'The audit log’s chain ID is not known yet. Retry, or run halo audit checkpoint.';
  throw problemError(httpProblems.store_unavailable, detail);
}
