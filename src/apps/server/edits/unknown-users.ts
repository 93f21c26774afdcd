import { SimilarNames } from '#policy/names/similar-names.js';
import { canonicalUser } from '#policy/request/user-name.js';
import type { Ask } from '#runtime/actors/contract.js';
import { seenUsers } from '../search/user-routes.js';
import { type Consequence, marked } from './consequence.js';
import { NAMED_MAX, naming } from './known-users.js';

/** A warning about added names that are misspelled, or whose users have yet to sign in. */
export async function unknownUsers(ask: Ask, added: readonly string[]): Promise<Consequence[]> {
  const seen = added.length === 0 ? undefined : await seenUsers(ask);
  if (seen === undefined) return [];
  const similar = new SimilarNames([...seen]);
  const unknown = [...new Set(added.map(canonicalUser))]
    .filter((user) => !seen.has(user))
    .map((user, at) => {
      const meant = at < NAMED_MAX ? similar.mistyped(user) : undefined;
      return meant === undefined ? user : `${user} (did you mean ${meant}?)`;
    });
  const lead = 'Halos has not seen these users yet, so check their spelling';
  return marked('warning', naming(lead, unknown));
}
