/**
 * Binds user names to SCIM identities (`id` and `externalId`). A binding is a record that links all
 * the names of one person to their SCIM user and their OIDC identity. It serves two rules:
 *
 * - If `ann@example.com` leaves and a new hire gets the same name, the new SCIM user is rejected
 *   until an administrator releases the name with `halo user relink`.
 * - A user who is renamed or re-created keeps their binding, so a kill or an administrator’s
 *   deprovisioning still applies under the new name.
 *
 * A binding is "closed" if it has an OIDC identity, and only that identity may sign in under its
 * names. Two closed bindings are two people, and are never merged. Earlier releases stored SCIM
 * users without bindings; "seeding" creates the missing ones after an upgrade.
 */

import type { Party } from '#audit/format/event.js';
import { distinct, mergedNames } from '#identity/bindings/draft.js';
import { type Binding, isClosed, NAMES_MAX, oidcKey } from '#identity/bindings/record.js';
import { problemError } from '#runtime/problem.js';
import type { CombinedDraft, DirectoryView } from '../combined-draft.js';
import { isByAdministrator } from '../draft.js';
import { blockingNames } from '../linked-users.js';
import { isDeprovisioned, isUserKilled } from '../user-block.js';
import { scimProblems } from './problems.js';
import type { KnownPerson } from './records.js';

/** The most users to seed per commit. The rest follow in the next background round. */
const SEED_BATCH_MAX = 1_000;

/** A SCIM write, as it affects the binding. */
export interface Claim {
  /** The stored record that the write changes or revives. */
  readonly before: KnownPerson | undefined;
  readonly after: KnownPerson;
  /** Whether the user is active in SCIM after the write. */
  readonly isActive: boolean;
  /** Whether the write is a POST, which has no `id`, so only `externalId` identifies the user. */
  readonly isCreation: boolean;
  readonly by: Party;
}

function nameTaken(): Error {
  const detail =
    'This userName is bound to another identity. An administrator can release it with ' +
    '`halo user relink`.';
  return problemError(scimProblems.user_name_taken, detail);
}

/**
 * Binds the name that a SCIM write claims. Up to three bindings may describe the user: that of the
 * record before the write, that of the new name, and that of an earlier user with the same
 * `externalId`. This checks that they can be one person, merges them, and carries an
 * administrator’s deprovisioning over to the new name.
 *
 * Throws `user_name_taken`, in which case the only change is that missing bindings were seeded.
 */
export function bindPerson(draft: CombinedDraft, claim: Claim): void {
  const { bindings, scim, users, unit } = draft;
  const { before, after, isActive, by } = claim;
  const { name, id, externalId } = after;
  const sameExternalId = externalId === null ? [] : scim.state.people.byExternalId.of(externalId);
  for (const person of [before, ...sameExternalId]) {
    seedPerson(draft, person && scim.people.get(person.id));
  }
  const recordBinding = before && bindings.ofName(before.name);
  if (recordBinding !== undefined && isRevivedAsAnother(recordBinding, claim)) throw nameTaken();
  const nameBinding = bindings.ofName(name);
  const mustDetachName =
    nameBinding !== undefined &&
    nameBinding !== recordBinding &&
    validateNameClaim(draft, nameBinding, recordBinding, after);
  const previous = previousBinding(draft, externalId);
  const toMerge = distinct(recordBinding, mustDetachName ? undefined : nameBinding, previous);
  const names = mergedNames(toMerge, name);
  if (toMerge.filter(isClosed).length > 1 || names.length > NAMES_MAX) throw nameTaken();
  if (previous !== undefined && previous !== recordBinding && previous !== nameBinding) {
    const data = { user: name, names: [...previous.names] };
    unit.evidence.record({ kind: 'user.name-linked', by, data });
  }
  if (mustDetachName) bindings.detach(name);
  const blocked = blockingNames(users, names).find(isByAdministrator);
  // The `externalId` of an inactive user stays bound: a later reactivation is compared with it.
  const keepsExternalId = recordBinding !== undefined && (!isActive || blocked !== undefined);
  const ids = externalId === null || keepsExternalId ? { scimId: id } : { scimId: id, externalId };
  bindings.merge(toMerge, name, ids);
  if (blocked !== undefined && blocked.user !== name && blocked.user !== before?.name) {
    users.carryOverDeprovisioning(name, blocked, by, 'Deprovisioned under another name.');
  }
}

/**
 * Whether a former user's record is being reactivated for a different user. That happens because
 * SCIM clients match records by `userName`.
 */
function isRevivedAsAnother(
  recordBinding: Binding,
  { before, after, isActive, isCreation }: Claim,
): boolean {
  if (recordBinding.externalId === '' || recordBinding.externalId === after.externalId)
    return false;
  return isCreation || (isActive && before?.removedAtMs !== null && after.externalId !== null);
}

/**
 * Throws unless `person` may take a name that is bound to `named`. Returns whether the name has to
 * be detached first, because that binding's SCIM user still exists under another name.
 */
function validateNameClaim(
  { scim }: CombinedDraft,
  nameBinding: Binding,
  recordBinding: Binding | undefined,
  person: KnownPerson,
): boolean {
  // `barred` is the administrator who relinked this name, and who may not take it over.
  if (
    recordBinding !== undefined &&
    nameBinding.barred !== '' &&
    nameBinding.barred === oidcKey(recordBinding)
  )
    throw nameTaken();
  if (nameBinding.externalId === person.externalId) return false;
  const isRenamed = scim.people.get(nameBinding.scimId) !== undefined;
  if (nameBinding.externalId !== '' || (isRenamed && isClosed(nameBinding))) throw nameTaken();
  return isRenamed;
}

/**
 * Returns the binding that a re-created user with this `externalId` inherits. If the binding’s SCIM
 * user still exists, that user must be killed or deprovisioned. Otherwise the two may be different
 * people: Entra’s default `externalId` is `mailNickname`, which is `ann` for both `ann@a.com` and
 * `ann@b.com`.
 */
function previousBinding(draft: CombinedDraft, externalId: string | null): Binding | undefined {
  const { bindings, scim, users, view, unit } = draft;
  const binding = externalId === null ? undefined : bindings.ofExternalId(externalId);
  const holder = binding && scim.people.get(binding.scimId);
  if (holder === undefined) return binding;
  const isKilled = bindings
    .namesOf(holder.name)
    .some((name) => isUserKilled(view.kills, name, unit.nowMs));
  return isKilled || isDeprovisioned(users.get(holder.name)) ? binding : undefined;
}

/**
 * Whether a stored record may now describe another user, who must not inherit its groups. Call it
 * before `bindPerson`.
 */
export function mayBeNewUser({ bindings }: CombinedDraft, claim: Claim): boolean {
  const { before, after, isCreation } = claim;
  if (before === undefined) return false;
  const isSame = before.externalId === after.externalId;
  if (isCreation) return !isSame || after.externalId === null;
  if (isSame || before.externalId === null || after.externalId === null) return false;
  // While the name has an OIDC identity, no other user can sign in under it.
  return before.name === after.name && !isClosed(bindings.ofName(before.name));
}

/** Creates the missing binding of a SCIM user whom an earlier release stored or renamed. */
export function seedPerson({ bindings }: CombinedDraft, person: KnownPerson | undefined): void {
  if (person === undefined) return;
  const nameBinding = bindings.ofName(person.name);
  if (nameBinding?.scimId) return;
  const candidates = distinct(bindings.ofScimId(person.id), nameBinding);
  const canMerge =
    candidates.filter(isClosed).length < 2 &&
    mergedNames(candidates, person.name).length <= NAMES_MAX;
  const ids = { scimId: person.id, externalId: person.externalId ?? '' };
  bindings.merge(canMerge ? candidates : distinct(nameBinding), person.name, ids);
}

/** Whether some SCIM user has no binding. Drops those that have one from `unseeded` as it scans. */
export function hasUnseededPeople({ scim, bindings }: DirectoryView): boolean {
  for (const id of scim.unseeded) {
    const person = scim.people.byId.get(id);
    if (person !== undefined && !bindings.ofName(person.name)?.scimId) return true;
    scim.unseeded.delete(id);
  }
  return false;
}

/** Binds a batch of SCIM users that have no binding. Returns whether more remain. */
export function seedPeople(draft: CombinedDraft): boolean {
  let seeded = 0;
  for (const id of draft.scim.state.unseeded) {
    const person = draft.scim.people.get(id);
    if (person === undefined || draft.bindings.ofName(person.name)?.scimId) continue;
    if (seeded === SEED_BATCH_MAX) return true;
    seedPerson(draft, person);
    seeded += 1;
  }
  return false;
}
