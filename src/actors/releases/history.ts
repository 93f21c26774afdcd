/**
 * The history of a release's events: one document for its rollouts, and one for its experiments.
 * Each entry includes the hash of the one before, and the release stores the last hash, so an
 * altered history is detected when data is imported.
 */

import { hash } from 'node:crypto';
import { fromJson } from '#runtime/json.js';
import type { CopyStep } from '#storage/copied-rows.js';
import type { DocumentKey } from '#storage/store.js';
import type { HistoryEntry, TrialKind } from './contract.js';
import { decodeRelease, RELEASES_STREAM } from './views/state.js';

const HISTORY_KIND = 'release-history';
/** The most entries in a history. Older ones remain in the audit log. */
const ENTRIES_MAX = 200;
const FIRST_PREV_HASH = '0'.repeat(64);

/** The document's body is the list of entries, oldest first. */
export function historyKey(kind: TrialKind, release: string): DocumentKey {
  return { kind: HISTORY_KIND, id: `${kind}/${release}` };
}

export function appended(
  history: readonly HistoryEntry[],
  entry: Omit<HistoryEntry, 'seq' | 'prevHash' | 'hash'>,
): readonly HistoryEntry[] {
  const last = history.at(-1);
  const linked = { seq: (last?.seq ?? -1) + 1, ...entry, prevHash: last?.hash ?? FIRST_PREV_HASH };
  return [...history, { ...linked, hash: hashOf(linked) }].slice(-ENTRIES_MAX);
}

function hashOf(entry: Omit<HistoryEntry, 'hash'>): string {
  const { seq, atMs, event, name, run, step, share, current, candidate, by, reason, prevHash } =
    entry;
  const fields = [
    seq,
    atMs,
    event,
    name,
    run,
    step,
    share,
    current,
    candidate,
    by,
    reason,
    prevHash,
  ];
  return hash('sha256', JSON.stringify(fields));
}

/** Whether the body is an unbroken chain that ends at `head` and has lost no entries. */
export function isIntact(body: string | undefined, head: string | undefined): boolean {
  try {
    const history = fromJson(body ?? '[]') as readonly HistoryEntry[];
    const last = history.at(-1);
    const isLinked = history.every(
      (entry, at) =>
        entry.hash === hashOf(entry) && (at === 0 || entry.prevHash === history[at - 1]?.hash),
    );
    const length = Math.min((last?.seq ?? -1) + 1, ENTRIES_MAX);
    return isLinked && last?.hash === head && history.length === length;
  } catch {
    return false;
  }
}

/** The IDs of the histories that are altered or missing among the rows of an import. */
export function alteredHistories(steps: Iterable<CopyStep>): string[] {
  const bodies = new Map<string, string | undefined>();
  const heads = new Map<string, string | undefined>();
  for (const { rows } of steps) {
    for (const { table, values, isDeleted } of rows) {
      if (table === 'documents' && values[0] === HISTORY_KIND) {
        bodies.set(String(values[1]), isDeleted ? undefined : String(values[3]));
      } else if (table === 'journal' && values[0] === RELEASES_STREAM && !isDeleted) {
        const [id, release] = decodeRelease(String(values.at(-1)));
        for (const kind of ['experiment', 'rollout'] as const) {
          heads.set(historyKey(kind, id).id, release?.heads[kind]);
        }
      }
    }
  }
  const ids = new Set([...bodies.keys(), ...heads.keys()]);
  return [...ids].filter((id) => !isIntact(bodies.get(id), heads.get(id)));
}
