/** Parses SCIM query parameters (RFC 7644 §3.4.2, §3.9). Unknown parameters are ignored. */
import { optional } from 'superstruct';
import { fields, opaque } from '#http/schema/schema.js';
import { CORE_GROUP, CORE_USER } from '../attributes.js';
import type { FindEntries } from '../calls.js';
import type { AttributeSelection } from '../serialize.js';
import { conditionsOf } from './filters.js';
import { valueInvalid } from './values.js';

const TEXT_MAX = 8_192;

export const wantedQuery = {
  attributes: optional(opaque(TEXT_MAX, 'Comma-separated attributes to return.')),
  excludedAttributes: optional(opaque(TEXT_MAX, 'Comma-separated attributes to omit.')),
};

export const listQuery = fields({
  ...wantedQuery,
  filter: optional(opaque(TEXT_MAX, 'A filter that uses `eq`, `pr` and `and`.')),
  startIndex: optional(opaque(20, 'The 1-based index of the first result.')),
  count: optional(opaque(20, 'The maximum number of results.')),
});

export interface WantedQuery {
  readonly attributes?: string | undefined;
  readonly excludedAttributes?: string | undefined;
}

/**
 * Parses `attributes` and `excludedAttributes`. Including a sub-attribute includes its whole
 * attribute, and excluding one has no effect.
 */
export function parseAttributeSelection({
  attributes,
  excludedAttributes,
}: WantedQuery): AttributeSelection {
  const without = namesIn(excludedAttributes).filter(({ isWhole }) => isWhole);
  return {
    only: attributes === undefined ? undefined : new Set(namesIn(attributes).map(nameOf)),
    without: new Set(without.map(nameOf)),
  };
}

interface AttributeRef {
  /** Lowercase. For an extension attribute, the URN under which responses nest it. */
  readonly name: string;
  readonly isWhole: boolean;
}

function nameOf({ name }: AttributeRef): string {
  return name;
}

/** Matches a schema URN, an attribute and its sub-attributes, all optional. */
const NAME = /^(?:(urn:.*:(?:user|group))(?::|$))?([^.]*)(.*)$/;
const CORE = [CORE_USER, CORE_GROUP].map((urn) => urn.toLowerCase());

function namesIn(list = ''): readonly AttributeRef[] {
  return list.split(',').map((written) => {
    const [, urn, name = '', parts = ''] = NAME.exec(written.trim().toLowerCase()) ?? [];
    const isOfCore = urn === undefined || CORE.includes(urn);
    return isOfCore ? { name, isWhole: parts === '' } : { name: urn, isWhole: name === '' };
  });
}

/** Whether the response needs the members, which can be expensive to list. */
export function wantsMembers({ only, without }: AttributeSelection): boolean {
  return !without.has('members') && (only === undefined || only.has('members'));
}

const PAGE_DEFAULT = 100;
/** A larger `count` is capped, and `itemsPerPage` reports the actual size. */
export const PAGE_MAX = 1_000;

export function parseListQuery(query: {
  readonly filter?: string | undefined;
  readonly startIndex?: string | undefined;
  readonly count?: string | undefined;
}): FindEntries {
  const count = query.count === undefined ? PAGE_DEFAULT : wholeNumber('count', query.count);
  const startIndex = wholeNumber('startIndex', query.startIndex ?? '1');
  return {
    conditions: query.filter === undefined ? [] : conditionsOf(query.filter),
    skip: Math.max(0, startIndex - 1),
    limit: Math.min(PAGE_MAX, Math.max(0, count)),
  };
}

function wholeNumber(name: string, text: string): number {
  if (/^-?\d{1,15}$/.test(text)) return Number(text);
  throw valueInvalid(name, 'an integer');
}
