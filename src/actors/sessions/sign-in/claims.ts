/** Derives the signed-in user from the identity provider's claims. */

import { name } from '#http/schema/schema.js';
import { canonicalUser } from '#policy/request/user-name.js';
import { isRecord } from '#runtime/json.js';
import { problemError } from '#runtime/problem.js';
import type { ProviderOptions } from '../options.js';
import { signInProblems } from './problems.js';

/** Claims by name, from the ID token or the userinfo endpoint. */
export type Claims = Readonly<Record<string, unknown>>;
type ClaimNames = Pick<ProviderOptions, 'userClaim' | 'trustsEmail' | 'groupsClaim'>;

export interface Person {
  readonly user: string;
  readonly groups: readonly string[];
  /** The provider omitted some of the user's groups, or sent them in an unusable form. */
  readonly lacksGroups: boolean;
}

/** The maximum number of groups that a session keeps in memory, far more than Entra sends. */
const GROUPS_MAX = 1_000;
const NAME = name('A name.');

/** Whether the ID token lacks something that the userinfo endpoint may have. */
export function isIncomplete(claims: Claims, names: ClaimNames): boolean {
  const lacksGroups =
    claimAt(claims, names.groupsClaim) === undefined && !hasGroupsElsewhere(claims, names);
  return lacksGroups || !namesUser(claims, names);
}

export function hasGroupsClaim(claims: Claims, { groupsClaim }: ClaimNames): boolean {
  return (claimAt(claims, groupsClaim) ?? undefined) !== undefined;
}

/** Whether the claims are enough to sign a user in, possibly without groups. */
export function namesUser(claims: Claims, names: ClaimNames): boolean {
  const user = claims[names.userClaim];
  return typeof user === 'string' && user !== '' && (!needsVerified(names) || isVerified(claims));
}

/**
 * The ID token's claims, with missing ones taken from userinfo. The user claim and `email_verified`
 * always come from the same source, because the flag applies only to that source's address.
 */
export function withUserInfo(token: Claims, info: Claims, names: ClaimNames): Claims {
  const { userClaim, groupsClaim } = names;
  const identity = namesUser(token, names) || info[userClaim] === undefined ? token : info;
  return {
    ...info,
    ...token,
    [groupsClaim]: claimAt(token, groupsClaim) ?? claimAt(info, groupsClaim),
    [userClaim]: identity[userClaim],
    email_verified: identity['email_verified'],
  };
}

/**
 * Returns the user and their groups, or throws `identity_incomplete`, whose detail names the claim
 * and never its value.
 */
export function personIn(claims: Claims, names: ClaimNames): Person {
  const { userClaim, groupsClaim } = names;
  const claimed = claims[userClaim];
  const user = typeof claimed === 'string' ? canonicalUser(claimed) : '';
  if (!NAME.is(user)) {
    const detail = `The identity provider sent no usable ${userClaim} claim for the user name.`;
    throw problemError(signInProblems.identity_incomplete, detail);
  }
  if (needsVerified(names) && !isVerified(claims)) {
    const detail = 'The identity provider did not mark the email address as verified.';
    throw problemError(signInProblems.identity_incomplete, detail);
  }
  const entries = groupEntries(claimAt(claims, groupsClaim));
  const groups = [...new Set(entries.filter((entry): entry is string => NAME.is(entry)))];
  const lacksGroups =
    hasGroupsElsewhere(claims, names) ||
    groups.length > GROUPS_MAX ||
    entries.some((entry) => !NAME.is(entry));
  return { user, groups: groups.slice(0, GROUPS_MAX), lacksGroups };
}

/** An email address must be verified, or a user who can choose theirs could impersonate another. */
function needsVerified({ userClaim, trustsEmail }: ClaimNames): boolean {
  return userClaim === 'email' && !trustsEmail;
}

/** Whether the email address is verified. Some providers send the flag as a string. */
function isVerified(claims: Claims): boolean {
  return String(claims['email_verified']) === 'true';
}

/**
 * The claim of that exact name, or else a nested one such as Keycloak's `realm_access.roles`. Any
 * key on the way may contain dots itself, as URLs and client ids do.
 */
function claimAt(claims: unknown, path: string): unknown {
  if (!isRecord(claims)) return undefined;
  if (Object.hasOwn(claims, path)) return claims[path];
  for (let dot = path.indexOf('.'); dot !== -1; dot = path.indexOf('.', dot + 1)) {
    const key = path.slice(0, dot);
    const found = Object.hasOwn(claims, key)
      ? claimAt(claims[key], path.slice(dot + 1))
      : undefined;
    if (found !== undefined) return found;
  }
  return undefined;
}

/**
 * Returns a groups claim's entries. It is one name, a list, or an object keyed by name, as ZITADEL
 * sends roles.
 */
function groupEntries(claim: unknown): unknown[] {
  if (isRecord(claim)) return Object.keys(claim).filter((key) => isGranted(claim[key]));
  const entries: unknown[] = Array.isArray(claim) ? claim : [claim];
  return entries.flatMap((entry) => {
    if (entry === undefined || entry === null || entry === '') return [];
    // In a list, `{"id": "1", "name": "ops"}` describes one group: its keys are not names.
    return isRecord(entry) && Object.values(entry).every(isRecord) ? Object.keys(entry) : [entry];
  });
}

function isGranted(value: unknown): boolean {
  return Boolean(value) && value !== 'false';
}

/** Whether the token refers elsewhere for the groups, as Entra does for a user with over 200. */
function hasGroupsElsewhere(claims: Claims, { groupsClaim }: ClaimNames): boolean {
  const names = claims['_claim_names'];
  return typeof names === 'object' && names !== null && groupsClaim in names;
}
