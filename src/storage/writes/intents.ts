/**
 * A leader's side effects. Immediately before each one, its intent is written under the term's
 * fencing token, so a deposed leader cannot start one: the write is rejected and nothing happens.
 * An effect that may already have run (in an earlier term, or in this one before a crash) is looked
 * up first, and repeated unless it is known to be done. Delivery is at least once, and receivers
 * deduplicate by key.
 *
 * One gap remains: a leader that is suspended between its last term check and the effect performs
 * it on resuming, with the same key that its successor uses. Only urgent effects run while
 * storage is not writable.
 */

import { CodedError } from '#runtime/failure.js';
import { fromJson } from '#runtime/json.js';
import { type ActiveTerm, FENCED } from '#runtime/leases/thread-terms.js';
import { DAY_MS } from '#runtime/time/units.js';
import { type DocumentKey, documentName, type Store } from '../store.js';
import type { EffectRegistry } from './effect.js';

/** The document kind of intents. A document's ID is the effect's key. */
export const INTENT_KIND = 'intent';
/** How long a completed intent is kept: longer than any caller retries. */
const DONE_KEPT_MS = 7 * DAY_MS;

export interface Intent {
  /** The same for every attempt, by any leader. */
  readonly key: string;
  /** The effect's kind in the `EffectRegistry`. */
  readonly kind: string;
  readonly payload: string;
  /** Runs even if its intent cannot be stored: a duplicate is better than a missed rollback. */
  readonly isUrgent?: boolean;
}

export interface IntentRecord {
  readonly kind: string;
  readonly status: 'begun' | 'done';
  /** The fencing token of the term that wrote the record. */
  readonly token: number;
  /** Milliseconds since the Unix epoch, on the storage clock. */
  readonly atMs: number;
}

export type IntentOutcome =
  /** This call performed the effect. */
  | 'performed'
  /** Storage or a lookup showed that it had already been performed. */
  | 'known';

export interface IntentEnvironment {
  readonly store: Store;
  readonly effects: EffectRegistry;
}

export function intentKey(key: string): DocumentKey {
  return { kind: INTENT_KIND, id: key };
}

/**
 * Performs an effect under a term. Rejects with `fenced` if storage finds that the term has ended,
 * which should end the leader's task (see `TermWork`), or with `term_over` if this process knew
 * first. After an error from the effect or storage, it can be retried.
 */
export async function performFenced(
  { store, effects }: IntentEnvironment,
  term: ActiveTerm,
  intent: Intent,
): Promise<IntentOutcome> {
  const effect = effects.named(intent.kind);
  const record = (
    status: IntentRecord['status'],
  ): Promise<Pick<IntentRecord, 'status'> | undefined> =>
    write(store, term, intent, status).catch((error: unknown) => {
      if (!intent.isUrgent || !(error instanceof CodedError) || error.code === FENCED) throw error;
      // An earlier attempt may exist, so it is looked up.
      return { status: 'begun' };
    });
  const before = await record('begun');
  if (before?.status === 'done') return 'known';
  const { key, payload } = intent;
  if (before !== undefined && (await effect.lookUp(key, payload, term.signal)) === 'done') {
    await record('done');
    return 'known';
  }
  if (!term.isTrusted())
    throw new CodedError('term_over', 'The leadership term ended before the side effect ran.');
  await effect.perform(key, payload, term.signal);
  await record('done');
  return 'performed';
}

/** Stores the status, unless the intent is already done. Returns the previous record. */
async function write(
  store: Store,
  { fence }: ActiveTerm,
  { key, kind }: Intent,
  status: IntentRecord['status'],
): Promise<IntentRecord | undefined> {
  const at = intentKey(key);
  const position = await store.position();
  let before: IntentRecord | undefined;
  await store.commit({ streams: [], position, documents: [at], fence }, (locked) => {
    const document = locked.documents.get(documentName(at));
    before = document === undefined ? undefined : (fromJson(document.body) as IntentRecord);
    if (before?.status === 'done') return {};
    const atMs = locked.storeTimeMs;
    const body = JSON.stringify({ kind, status, token: fence.token, atMs } satisfies IntentRecord);
    const expiresAtMs = status === 'done' ? atMs + DONE_KEPT_MS : null;
    return { documents: [{ op: 'put', ...at, body, expiresAtMs }] };
  });
  return before;
}
