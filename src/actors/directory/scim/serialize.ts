/** Serializes users and groups in SCIM format (RFC 7643 §4, RFC 7644 §3.4.2). */

import { fromJson } from '#runtime/json.js';
import { CORE_GROUP, CORE_USER, ENTERPRISE_USER, type StoredAttributes } from './attributes.js';
import type { EntryInfo, GroupInfo, MatchPage, PersonInfo } from './calls.js';

export interface AttributeSelection {
  /** Lowercase names. Undefined selects all. */
  readonly only: ReadonlySet<string> | undefined;
  readonly without: ReadonlySet<string>;
}

/** Where SCIM is served, such as `https://halo.example.com/scim/v2`. */
export type Base = string;

type ScimDocument = Readonly<Record<string, unknown>>;

function serializeResource(
  base: Base,
  kind: 'User' | 'Group',
  { id, externalId, createdAtMs, changedAtMs }: EntryInfo,
  schemas: readonly string[],
  own: ScimDocument,
): ScimDocument {
  return {
    schemas,
    id,
    ...(externalId === null ? {} : { externalId }),
    ...own,
    meta: {
      resourceType: kind,
      created: new Date(createdAtMs).toISOString(),
      lastModified: new Date(changedAtMs).toISOString(),
      location: locationOf(base, kind, id),
    },
  };
}

export function locationOf(base: Base, kind: 'User' | 'Group', id: string): string {
  return `${base}/${kind}s/${id}`;
}

export function serializeUser(base: Base, person: PersonInfo): ScimDocument {
  const kept = fromJson(person.attributes) as StoredAttributes;
  const extensions = Object.hasOwn(kept, ENTERPRISE_USER) ? [ENTERPRISE_USER] : [];
  return serializeResource(base, 'User', person, [CORE_USER, ...extensions], {
    userName: person.writtenName,
    active: person.active,
    ...kept,
    groups: person.groups.map(({ id, name }) => ({
      value: id,
      $ref: locationOf(base, 'Group', id),
      display: name,
      type: 'direct',
    })),
  });
}

export function serializeGroup(base: Base, group: GroupInfo): ScimDocument {
  const { writtenName, members } = group;
  return serializeResource(base, 'Group', group, [CORE_GROUP], {
    displayName: writtenName,
    ...(members === undefined
      ? {}
      : {
          members: members.map(({ id, name }) => ({
            value: id,
            $ref: locationOf(base, 'User', id),
            display: name,
            type: 'User',
          })),
        }),
  });
}

/** Keeps the selected attributes of a resource, and always `id` and `schemas`. */
export function selectAttributes(
  resource: ScimDocument,
  { only, without }: AttributeSelection,
): ScimDocument {
  if (only === undefined && without.size === 0) return resource;
  const isWanted = (name: string): boolean =>
    name === 'id' ||
    name === 'schemas' ||
    ((only === undefined || only.has(name.toLowerCase())) && !without.has(name.toLowerCase()));
  return Object.fromEntries(Object.entries(resource).filter(([name]) => isWanted(name)));
}

export function serializePage<Info>(
  { total, items }: MatchPage<Info>,
  skipped: number,
  show: (info: Info) => ScimDocument,
): ScimDocument {
  return {
    schemas: ['urn:ietf:params:scim:api:messages:2.0:ListResponse'],
    totalResults: total,
    startIndex: skipped + 1,
    itemsPerPage: items.length,
    Resources: items.map(show),
  };
}
