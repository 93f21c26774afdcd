/** Finds users by the full names that SCIM clients send, for the console's search. */
import type { PrefixPage } from '#runtime/collections/key-index.js';
import { fromJson } from '#runtime/json.js';
import type { KnownPerson } from './records.js';
import type { ScimState } from './state.js';

interface Names {
  readonly displayName?: string;
  readonly name?: Readonly<Partial<Record<'formatted' | 'givenName' | 'familyName', string>>>;
}

/** Caches each user's folded names. A changed user is a new object, so no entry goes stale. */
const searchedTexts = new WeakMap<KnownPerson, string>();

/** Lowercase and without accents, so that `zoe` finds Zoë. */
function folded(text: string): string {
  return text.normalize('NFKD').replace(/\p{M}/gu, '').toLowerCase();
}

function searchedText(person: KnownPerson): string {
  let text = searchedTexts.get(person);
  if (text === undefined) {
    const { displayName, name } = fromJson<Names>(person.attributes);
    text = folded([displayName, name?.formatted, name?.givenName, name?.familyName].join(' '));
    searchedTexts.set(person, text);
  }
  return text;
}

/** One page of the users whose full name has every word of `part`. */
export function usersByFullName(scim: ScimState, page: PrefixPage): string[] {
  const { prefix = '', part = '', after, limit, isDescending } = page;
  const words = folded(part).split(/[\s,]+/);
  const found: string[] = [];
  for (const person of scim.people.all()) {
    const { name } = person;
    const isOnPage = after === '' || (isDescending ? name < after : name > after);
    if (!isOnPage || !name.startsWith(prefix)) continue;
    if (words.every((word) => searchedText(person).includes(word))) found.push(name);
  }
  found.sort();
  return (isDescending ? found.reverse() : found).slice(0, limit);
}
