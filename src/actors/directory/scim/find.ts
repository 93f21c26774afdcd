/**
 * Runs SCIM list queries, such as `userName eq "ann"`, on the users and groups in memory. Each
 * condition of the filter becomes a `Matcher`. If any matcher has an index, only its candidates are
 * tested against all matchers; otherwise every resource is.
 */

import { canonicalUser } from '#policy/request/user-name.js';
import { fromJson } from '#runtime/json.js';
import type { DirectoryView } from '../combined-draft.js';
import { userIn } from '../views/state.js';
import { attributeOf, PERSON_ATTRIBUTES } from './attributes.js';
import type { FindEntries, FindGroups, GroupInfo, MatchPage, PersonInfo } from './calls.js';
import { isSame } from './edits.js';
import { type Condition, filterInvalid } from './http/filters.js';
import { infoOfGroup, infoOfPerson } from './info.js';
import type { KnownGroup, KnownPerson, Resource } from './records.js';
import type { Resources } from './resources.js';

interface Matcher<Entry> {
  readonly matches: (one: Entry) => boolean;
  /** A superset of the matches, from an index. */
  readonly candidates?: (() => Iterable<Entry | undefined>) | undefined;
  /** Too slow to evaluate for every resource: another condition must supply candidates. */
  readonly isCostly?: boolean;
}

/**
 * The matcher factories, by attribute. One returns undefined for a condition it does not support.
 */
type Searches<Entry> = Readonly<
  Record<string, (condition: Condition) => Matcher<Entry> | undefined>
>;

const EMAIL_PARTS = attributeOf(PERSON_ATTRIBUTES, 'emails')?.parts ?? [];

/** Caps the members in a page of groups at a few megabytes, regardless of `count`. */
const MEMBERS_OF_PAGE_MAX = 50_000;

/** The searches that users and groups share: by ID, by external ID and by the attribute `name`. */
function resourceSearches<Entry extends Resource>(
  all: Resources<Entry>,
  name: string,
): Searches<Entry> {
  const indexed =
    (stored: (one: Entry) => string | null, lookUp: (key: string) => Iterable<Entry | undefined>) =>
    ({ equals, where }: Condition): Matcher<Entry> | undefined => {
      if (where !== undefined || typeof equals === 'boolean') return undefined;
      if (equals === undefined) return { matches: (one) => stored(one) !== null };
      return { matches: (one) => stored(one) === equals, candidates: () => lookUp(equals) };
    };
  const byName = indexed(
    (one) => one.name,
    (key) => [all.byName.get(key)],
  );
  return {
    id: indexed(
      (one) => one.id,
      (id) => [all.byId.get(id)],
    ),
    externalid: indexed(
      (one) => one.externalId,
      (id) => all.byExternalId.of(id),
    ),
    [name]: (condition) => {
      const { equals } = condition;
      const canonical = typeof equals === 'string' ? { equals: canonicalUser(equals) } : {};
      return byName({ ...condition, ...canonical });
    },
  };
}

/** `emails eq`, `emails.value eq` and `emails[value eq]` are all conditions on one value. */
function onOneValue(condition: Condition): readonly Condition[] {
  const part = /\.(.*)/.exec(condition.attribute)?.[1];
  if (part === undefined && condition.where !== undefined) return condition.where;
  return [{ ...condition, attribute: part ?? 'value' }];
}

function byEmail({ scim }: DirectoryView, condition: Condition): Matcher<KnownPerson> | undefined {
  const conditions = onOneValue(condition);
  const isSupported = ({ attribute, equals, where }: Condition): boolean => {
    const type = attributeOf(EMAIL_PARTS, attribute)?.type;
    return type !== undefined && !where && (equals === undefined || typeof equals === type);
  };
  if (!conditions.every(isSupported)) return undefined;
  type Email = Readonly<Record<string, unknown>>;
  const isMatch = (email: Email): boolean =>
    conditions.every(({ attribute, equals }) =>
      equals === undefined ? email[attribute] !== undefined : isSame(email[attribute], equals),
    );
  const address = conditions.find((one) => one.attribute === 'value' && 'equals' in one)?.equals;
  return {
    matches: ({ attributes }) =>
      (fromJson<{ emails?: Email[] }>(attributes).emails ?? []).some(isMatch),
    candidates:
      typeof address === 'string' ? () => scim.byAddress.of(address.toLowerCase()) : undefined,
    isCostly: true,
  };
}

function byMember({ scim }: DirectoryView, condition: Condition): Matcher<KnownGroup> | undefined {
  const [first, ...others] = onOneValue(condition);
  const id = first?.attribute === 'value' && others.length === 0 ? first.equals : undefined;
  if (typeof id !== 'string') return undefined;
  const user = scim.people.byId.get(id);
  if (user === undefined) return { matches: () => false, candidates: () => [] };
  const { memberships, groups } = scim;
  return {
    matches: (group) => memberships.peopleIn(group.ordinal).has(user.ordinal),
    candidates: () => [...memberships.groupsOf(user.ordinal)].map((group) => groups.at(group)),
  };
}

/** The users that meet all conditions, in creation order. */
export function findPeople(view: DirectoryView, query: FindEntries): MatchPage<PersonInfo> {
  const { scim } = view;
  const isActive = ({ name }: KnownPerson): boolean => userIn(view.users, name).active;
  const emails = (condition: Condition) => byEmail(view, condition);
  const searches: Searches<KnownPerson> = {
    ...resourceSearches(scim.people, 'username'),
    emails,
    'emails.value': emails,
    'emails.type': emails,
    active: ({ equals, where }) => {
      if (where !== undefined) return undefined;
      if (equals === undefined) return { matches: () => true };
      // Entra writes booleans as strings.
      const word = String(equals).toLowerCase();
      if (word !== 'true' && word !== 'false') return undefined;
      return { matches: (one) => isActive(one) === (word === 'true') };
    },
  };
  const { total, page } = pageOf(scim.people, searches, query);
  return { total, items: page.map((one) => infoOfPerson(scim, one, isActive(one))) };
}

/** Like `findPeople`. The page ends early once its groups exceed `MEMBERS_OF_PAGE_MAX` members. */
export function findGroups(view: DirectoryView, query: FindGroups): MatchPage<GroupInfo> {
  const { scim } = view;
  const members = (condition: Condition) => byMember(view, condition);
  const searches = {
    ...resourceSearches(scim.groups, 'displayname'),
    members,
    'members.value': members,
  };
  const { total, page } = pageOf(scim.groups, searches, query);
  const items: GroupInfo[] = [];
  let listed = 0;
  for (const group of page) {
    listed += query.withMembers ? scim.memberships.peopleIn(group.ordinal).size : 0;
    if (items.length > 0 && listed > MEMBERS_OF_PAGE_MAX) break;
    items.push(infoOfGroup(scim, group, query.withMembers));
  }
  return { total, items };
}

/** Counts all matches, but collects only the requested page. */
function pageOf<Entry extends Resource>(
  all: Resources<Entry>,
  searches: Searches<Entry>,
  { conditions, skip, limit }: FindEntries,
): { readonly total: number; readonly page: readonly Entry[] } {
  const matchers = conditions.map((condition) => {
    const { attribute } = condition;
    const matcher = Object.hasOwn(searches, attribute) && searches[attribute]?.(condition);
    if (matcher) return matcher;
    throw filterInvalid(
      `A condition is not supported. Filter by: ${Object.keys(searches).join(', ')}.`,
    );
  });
  const indexed = matchers.find(({ candidates }) => candidates !== undefined)?.candidates?.();
  if (indexed === undefined && matchers.some(({ isCostly }) => isCostly)) {
    throw filterInvalid('This filter also needs eq on emails.value, id, userName or externalId.');
  }
  const page: Entry[] = [];
  let total = 0;
  for (const one of indexed === undefined ? all.all() : inOrder(indexed)) {
    if (!matchers.every(({ matches }) => matches(one))) continue;
    if (total >= skip && page.length < limit) page.push(one);
    total += 1;
  }
  return { total, page };
}

function inOrder<Entry extends Resource>(found: Iterable<Entry | undefined>): readonly Entry[] {
  const present = [...new Set(found)].filter((one) => one !== undefined);
  return present.sort((one, other) => one.ordinal - other.ordinal);
}
