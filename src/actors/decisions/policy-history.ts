/**
 * Accepted policies, stored by digest so that past decisions can be explained. Over the limit, the
 * least recently accepted ones are evicted first.
 */

import { unpackPolicy } from '#policy/files/policy-archive.js';
import type { PolicyOutcome } from '#policy/policy.js';
import type { PolicyFile } from '#policy/validation/issue.js';
import { fromJson } from '#runtime/json.js';
import type { DocumentKey, Store } from '#storage/store.js';
import { SERVER } from '#storage/writes/audit-event-kinds.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';

const POLICY_KIND = 'policy';
/** Lists the stored policies. Adding one locks this document. */
export const POLICY_INDEX: DocumentKey = { kind: 'policy-index', id: 'all' };
/**
 * The total size of the stored policies: years of daily changes to a typical one. The file backend
 * keeps it all in memory.
 */
const CHARACTERS_MAX = 32 * 1024 * 1024;
const POLICIES_MAX = 2_000;
/** These limits keep the audit record of a rejected policy within its size limit. */
const ISSUES_RECORDED_MAX = 20;
const MESSAGE_RECORDED_MAX = 1_000;

export interface ArchivedPolicy {
  readonly digest: string;
  readonly characters: number;
  /** When a replica last accepted it, which each start does. */
  readonly atMs: number;
  /** When it replaced another policy. Absent if release 1.1 stored it. */
  readonly sinceMs?: number;
}

/** The index with `newest` first, and the entries that no longer fit. */
export function indexWith(
  index: readonly ArchivedPolicy[],
  newest: ArchivedPolicy,
): { readonly index: readonly ArchivedPolicy[]; readonly forgotten: readonly ArchivedPolicy[] } {
  const others = index.filter(({ digest }) => digest !== newest.digest);
  let characters = newest.characters;
  const isKept = ({ characters: size }: ArchivedPolicy, position: number): boolean => {
    characters += size;
    return characters <= CHARACTERS_MAX && position < POLICIES_MAX - 1;
  };
  const kept = new Set(others.filter(isKept));
  return { index: [newest, ...kept], forgotten: others.filter((one) => !kept.has(one)) };
}

/** Audits a new version of the policy directory. `inForce` is the digest of the active one. */
export function recordPolicy(
  unit: OpenUnitOfWork,
  { digest, policy, issues: all }: PolicyOutcome,
  replica: string,
  inForce: string | null,
): void {
  if (policy !== undefined) {
    const data = { digest, replica, policies: policy.policies };
    unit.evidence.record({ kind: 'policy.accepted', by: SERVER, data });
    archivePolicy(unit, digest, policy.packed);
    return;
  }
  const issues = all
    .slice(0, ISSUES_RECORDED_MAX)
    .map((issue) => ({ ...issue, message: issue.message.slice(0, MESSAGE_RECORDED_MAX) }));
  const data = { digest, replica, inForce, issues };
  unit.evidence.record({ kind: 'policy.refused', by: SERVER, data });
}

/** Stores an accepted policy. If it is already stored, only its index entry is updated. */
export function archivePolicy(unit: OpenUnitOfWork, digest: string, packed: string): void {
  const body = unit.document(POLICY_INDEX);
  const before = body === undefined ? [] : (fromJson(body) as readonly ArchivedPolicy[]);
  const [last] = before;
  const sinceMs = last?.digest === digest ? (last.sinceMs ?? last.atMs) : unit.nowMs;
  const newest = { digest, characters: packed.length, atMs: unit.nowMs, sinceMs };
  const { index, forgotten } = indexWith(before, newest);
  unit.putDocument(POLICY_INDEX, JSON.stringify(index), null);
  const isKnown = before.some((one) => one.digest === digest);
  if (!isKnown) unit.putDocument({ kind: POLICY_KIND, id: digest }, packed, null);
  for (const { digest: id } of forgotten) unit.deleteDocument({ kind: POLICY_KIND, id });
}

/** Returns a policy's files, or null if it was never accepted or has been evicted. */
export async function archivedPolicy(
  store: Store,
  digest: string,
): Promise<readonly PolicyFile[] | null> {
  const packed = await packedPolicy(store, digest);
  return packed === undefined ? null : unpackPolicy(packed);
}

export async function packedPolicy(store: Store, digest: string): Promise<string | undefined> {
  const [document] = await store.documents([{ kind: POLICY_KIND, id: digest }]);
  return document?.body;
}

/** The digests of the stored policies. The one that a replica accepted last comes first. */
export async function acceptedDigests(store: Pick<Store, 'documents'>): Promise<string[]> {
  const [document] = await store.documents([POLICY_INDEX]);
  return fromJson<ArchivedPolicy[]>(document?.body ?? '[]').map(({ digest }) => digest);
}

/**
 * Returns the digest of the policy that `digest` replaced. Undefined unless `digest` is the newest,
 * and also if it has been accepted again since, as happens when a replica restarts.
 */
export async function replacedPolicy(store: Store, digest: string): Promise<string | undefined> {
  const [document] = await store.documents([POLICY_INDEX]);
  const [newest, previous] = fromJson(document?.body ?? '[]') as readonly ArchivedPolicy[];
  return newest?.digest === digest && newest.sinceMs === newest.atMs ? previous?.digest : undefined;
}
