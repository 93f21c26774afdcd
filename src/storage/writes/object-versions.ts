/**
 * Stores the version of each object that a late write could damage, such as a user's status or a
 * key's secret. The routes of those writes declare `versionedAs`.
 */
import { hash } from 'node:crypto';
import type { CodedError } from '#runtime/failure.js';
import { problemError } from '#runtime/problem.js';
import { DAY_MS } from '#runtime/time/units.js';
import type { DocumentKey, Store } from '../store.js';
import { DocumentKind } from './document-kind.js';
import {
  type Idempotency,
  idempotencyKvKey,
  type OrderedWrite,
  type WriteVersion,
} from './idempotency.js';
import { idempotencyProblems } from './idempotency-problems.js';
import type { OpenUnitOfWork } from './unit-of-work.js';

interface StoredVersion {
  readonly version: string;
  /** Identifies the call that made this version, whose own repetitions are not outdated. */
  readonly call?: string | undefined;
}

/** No request is under way for this long, so an object that has not changed needs no version. */
const VERSIONS = new DocumentKind<StoredVersion>('object-version', 30 * DAY_MS);
const UNCHANGED = '0';
const VERSION_LENGTH = 16;

const idOf = (object: string): string => hash('sha256', object, 'base64url');

export function versionKey({ object }: WriteVersion): DocumentKey {
  return VERSIONS.key(idOf(object));
}

export async function readVersion(store: Store, object: string): Promise<string> {
  const [stored] = (await VERSIONS.read(store, [idOf(object)])).values();
  return stored?.version ?? UNCHANGED;
}

export function lateRequest(): CodedError {
  return problemError(idempotencyProblems.late_request);
}

/**
 * Call it before a write gives access. Throws `object_changed` if another call has written the
 * object since the caller saw it, and `late_request` for a late write without a version.
 */
export function requireInOrder(
  unit: OpenUnitOfWork,
  { version, idempotency, isLate }: OrderedWrite,
): void {
  if (isLate) throw lateRequest();
  if (version?.seen === undefined) return;
  const stored = VERSIONS.get(unit, idOf(version.object));
  if (stored === undefined || stored.version === version.seen) return;
  if (idempotency !== undefined && stored.call === idempotencyKvKey(idempotency)) return;
  throw problemError(idempotencyProblems.object_changed);
}

/** Gives an object a new version. Its document need not be locked. */
export function renewVersion(unit: OpenUnitOfWork, object: string, by?: Idempotency): void {
  const id = idOf(object);
  const stored = VERSIONS.get(unit, id);
  // Full storage rejects new documents, and that must not fail a revocation.
  if (stored === undefined && unit.fill >= 1) return;
  const inputs = JSON.stringify([stored?.version, unit.nowMs, unit.position]);
  const version = hash('sha256', inputs, 'base64url').slice(0, VERSION_LENGTH);
  VERSIONS.put(unit, id, { version, call: by && idempotencyKvKey(by) });
}
