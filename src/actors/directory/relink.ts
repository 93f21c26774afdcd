/**
 * Relinking: an administrator releases a user name from its identity, so that another can take it.
 * A name is bound to one account at the identity provider, so this is needed after an account is
 * re-created or the provider changes. It ends all the user's credentials.
 *
 * A "binding" links a user’s names to their OIDC identity and SCIM user. A relink binds the name to
 * the identity `to`, or leaves it open for the next identity that signs in under it. Administrators
 * can neither relink their own name nor take over the relinked one.
 */

import type { Party } from '#audit/format/event.js';
import { distinct } from '#identity/bindings/draft.js';
import { type OidcIdentity, oidcKey } from '#identity/bindings/record.js';
import { canonicalUser } from '#policy/request/user-name.js';
import { problemError } from '#runtime/problem.js';
import { bindingProblems } from './binding-problems.js';
import type { CombinedDraft } from './combined-draft.js';
import type { Relink, RelinkAll, RelinkedPage, StatusChange } from './contract.js';
import { seedPerson } from './scim/identity-binding.js';

/** Identities per commit. */
const RELINK_BATCH_MAX = 250;

/** Relinks one name. Throws `relink_own`, `identity_conflict` or `user_still_listed`. */
export function relink(draft: CombinedDraft, input: Relink): StatusChange {
  const { bindings, scim } = draft;
  const { user, to, by, samePerson, listedIn = [] } = input;
  seedPerson(draft, scim.people.named(user));
  const barred = barredBy(draft, by, user);
  if (isOwnName(draft, by, user) || (to !== undefined && oidcKey(to) === barred)) {
    throw problemError(bindingProblems.relink_own);
  }
  const holder = to && bindings.ofOidc(to);
  if (holder !== undefined && !holder.isOpen && !holder.names.includes(user)) {
    const detail = `That identity is bound to ${holder.names.join(', ')}. Relink that user first.`;
    throw problemError(bindingProblems.identity_conflict, detail);
  }
  if (listedIn.length > 0 && !samePerson) {
    const detail =
      `${user} is listed in ${listedIn.join(', ')}. If another person takes over the name, first ` +
      'remove it there. If it is the same person, add --same-person (in the API: samePerson).';
    throw problemError(bindingProblems.user_still_listed, detail);
  }
  const { evidence, nowMs } = draft.unit;
  const ref = rebind(draft, input, barred);
  return { by, reason: evidence.mask('reason', input.reason), atMs: nowMs, ref };
}

/**
 * Relinks one page of all bindings, except the names of a signed-in caller. This follows a change
 * of identity provider, so each name stays with the same person.
 */
export function relinkAll(draft: CombinedDraft, input: RelinkAll): RelinkedPage {
  const { bindings } = draft;
  const { by, reason, page: { from, end } = { from: 0, end: bindings.nextOrdinal } } = input;
  const upTo = Math.min(end, from + RELINK_BATCH_MAX);
  let relinked = 0;
  for (let ordinal = from; ordinal < upTo; ordinal += 1) {
    for (const user of bindings.byOrdinal.get(ordinal)?.names ?? []) {
      if (isOwnName(draft, by, user)) continue;
      rebind(draft, { user, by, reason, samePerson: true }, barredBy(draft, by, user));
      relinked += 1;
    }
  }
  return upTo < end ? { relinked, next: { from: upTo, end } } : { relinked };
}

function isOwnName({ bindings }: CombinedDraft, by: Party, user: string): boolean {
  return by.type === 'user' && bindings.namesOf(by.id).includes(user);
}

/**
 * The OIDC identity of the administrator, which may not take over the name. As with approvals, an
 * admin token named after a user counts as that user.
 */
function barredBy({ bindings }: CombinedDraft, by: Party, user: string): string {
  const adminBinding = bindings.ofName(canonicalUser(by.id));
  return adminBinding === undefined || adminBinding.names.includes(user)
    ? ''
    : oidcKey(adminBinding);
}

/** Detaches the name and binds it to `to`, or leaves it open. Returns the audit record's ref. */
function rebind(draft: CombinedDraft, input: Relink, barred: string): string {
  const { user, to, by, reason, samePerson = false } = input;
  const { bindings, users, scim, unit } = draft;
  const before = bindings.ofName(user);
  const ref = unit.evidence.record({
    kind: 'user.relinked',
    by,
    data: { user, before: audited(before), to: audited(to), samePerson, reason },
  });
  users.endCredentials(user);
  bindings.detach(user);
  const scimId = scim.people.named(user)?.id ?? '';
  // The SCIM user and the new OIDC identity move with the name.
  const scimHolder = bindings.ofScimId(scimId);
  if (scimHolder) bindings.put({ ...scimHolder, scimId: '', externalId: '' });
  const oidcHolder = to && bindings.ofOidc(to);
  if (oidcHolder) bindings.put({ ...oidcHolder, issuer: '', subject: '', isOpen: true });
  // An open binding keeps its old OIDC identity, so that this identity cannot escape a
  // revocation by signing in under another name.
  const named = bindings.ofName(user);
  const { issuer = '', subject = '' } = to ?? named ?? {};
  const change = { issuer, subject, scimId, externalId: '', isOpen: to === undefined, barred };
  bindings.merge(distinct(named), user, change);
  return ref;
}

function audited(identity: OidcIdentity | undefined): { issuer: string; subject: string } | null {
  return identity?.subject ? { issuer: identity.issuer, subject: identity.subject } : null;
}
