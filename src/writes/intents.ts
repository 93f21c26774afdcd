/**
 * A leader's side effects. Immediately before each one, its intent is written under the term's
 * fencing token, so a deposed leader cannot start one: the write is rejected and nothing happens.
 * An effect that may already have run (in an earlier term, or in this one before a crash) is looked
 * up first, and repeated only if its outcome is unknown. Delivery is at least once, and receivers
 * deduplicate by key.
 *
 * One gap remains: a leader that is suspended between its last term check and the effect performs
 * it on resuming, with the same key that its successor uses. Only urgent effects run while
 * storage is not writable.
 */
import type { EffectRegistry } from '../effects/effect.js';
import { CodedError } from '../runtime/failure.js';
import { type ActiveTerm, FENCED } from '../runtime/leases/thread-terms.js';
import { type DocumentKey, documentName, type Store } from '../storage/store.js';

/** The kind of the documents; their ids are the effects' keys. */
export const INTENT_KIND = 'intent';
/** How long it is known that an effect was done: longer than anybody asks for it again. */
const DONE_KEPT_MS = 7 * 86_400_000;

/** An effect that is to be done once. */
export interface Intent {
  /** The same for every attempt, by whatever leader. */
  readonly key: string;
  /** Of the effect. */
  readonly kind: string;
  readonly payload: string;
  /** Runs even if its intent cannot be stored: a duplicate is better than a missed rollback. */
  readonly isUrgent?: boolean;
}

/** What is kept of an intent. */
export interface IntentRecord {
  readonly kind: string;
  readonly status: 'begun' | 'done';
  /** Of the term that wrote this. */
  readonly token: number;
  /** ms since the Unix epoch on the store's clock. */
  readonly atMs: number;
}

/** What became of an intent. */
export type IntentOutcome =
  /** It was done now. */
  | 'performed'
  /** It was done before, as the store or a look-up said. */
  | 'known';

/** What effects need. */
export interface IntentEnvironment {
  readonly store: Store;
  readonly effects: EffectRegistry;
}

/** Where an intent is kept. */
export function intentKey(key: string): DocumentKey {
  return { kind: INTENT_KIND, id: key };
}

/**
 * Does an effect under a term. Rejects with `fenced` when the term is over (the rest of a leader's
 * work should end with it: see `TermWork`), `term_over` when that was known beforehand,
 * `effect_unknown`, or what the effect or the store rejects with; it can be tried again then.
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

/** Writes where an intent is now, unless it is done; returns where it was. */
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
    before = document === undefined ? undefined : (JSON.parse(document.body) as IntentRecord);
    if (before?.status === 'done') return {};
    const atMs = locked.storeTimeMs;
    const body = JSON.stringify({ kind, status, token: fence.token, atMs } satisfies IntentRecord);
    const expiresAtMs = status === 'done' ? atMs + DONE_KEPT_MS : null;
    return { documents: [{ op: 'put', ...at, body, expiresAtMs }] };
  });
  return before;
}
