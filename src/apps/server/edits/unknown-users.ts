/** For the preview of a policy edit: warns about added users whom Halos does not know. */
import { directory } from '#actors/directory/contract.js';
import { SimilarNames } from '#policy/names/similar-names.js';
import { canonicalUser } from '#policy/request/user-name.js';
import type { Ask } from '#runtime/actors/contract.js';
import { seenUsers } from '../search/user-routes.js';
import { type Consequence, listing, marked } from './consequence.js';

/**
 * The most names to check and show. A misspelled name must be visible, also at the end of a pasted
 * list.
 */
const CHECKED_MAX = 50;

/** Warnings about added names that are misspelled, have yet to sign in, or are deprovisioned. */
export async function unknownUsers(ask: Ask, added: readonly string[]): Promise<Consequence[]> {
  const seen = added.length === 0 ? undefined : await seenUsers(ask);
  if (seen === undefined) return [];
  const similar = new SimilarNames([...seen]);
  const users = [...new Set(added.map(canonicalUser))];
  const { departed } = await ask(directory).blocked({ users });
  const unknown = users
    .filter((user) => !seen.has(user) && !departed.includes(user))
    .map((user, at) => {
      const meant = at < CHECKED_MAX ? similar.mistyped(user) : undefined;
      return meant === undefined ? user : `${user} (did you mean ${meant}?)`;
    });
  const lead = 'Halos has not seen these users yet, so check their spelling';
  return marked('warning', [
    ...listing(lead, unknown, CHECKED_MAX),
    ...listing('These users are deprovisioned', departed),
  ]);
}
