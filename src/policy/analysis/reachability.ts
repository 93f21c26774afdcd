/**
 * Determines which entities a policy can reach in addition to the principal and resource: those
 * whose attributes or groups it reads. The engine receives only these, because it parses all its
 * input on each request.
 *
 * Only `.`, `has`, `in` and tags dereference an entity. No operator extracts a member from a set.
 */

import type { PolicyJson } from '@cedar-policy/cedar-wasm/nodejs';
import type { Json, JsonObject } from '../../audit-format/canonical-json.js';
import { isRecord } from '../../runtime/is-record.js';
import { type EntityUid, entitiesIn, entityKey } from '../entity-uid.js';

/** Plain data. */
export interface Reach {
  /** Entities that are written out in the policy, and opened. */
  readonly named: readonly EntityUid[];
  /** Attributes whose values may be opened, or lead to such. */
  readonly attributes: readonly string[];
  /** How many of these may follow each other. */
  readonly steps: number;
}

const OPENING: readonly string[] = ['.', 'has', 'in', 'is', 'hasTag', 'getTag'];

/** Of the conditions: what a scope compares with is not opened. */
export function reachOf({ conditions }: PolicyJson): Reach {
  const opened = new Opened();
  for (const { body } of conditions) opened.add(body);
  return opened.reach;
}

/** Of several policies together. */
export function jointReach(all: readonly Reach[]): Reach {
  return {
    named: distinct(all.flatMap(({ named }) => named)),
    attributes: [...new Set(all.flatMap(({ attributes }) => attributes))],
    steps: all.reduce((most, { steps }) => Math.max(most, steps), 0),
  };
}

interface Operands {
  readonly left?: unknown;
  /** Of `has`, where it asks for `a.b`: all names. */
  readonly attr?: string | readonly string[];
}

class Opened {
  private readonly named: EntityUid[] = [];
  private readonly attributes = new Set<string>();
  private steps = 0;

  get reach(): Reach {
    return { named: distinct(this.named), attributes: [...this.attributes], steps: this.steps };
  }

  /**
   * The engine writes an expression as `{ operator: operands }`. `steps`: how many attributes lead
   * from its value to one that is opened; undefined: it is not opened.
   */
  add(expression: unknown, steps?: number): void {
    if (typeof expression !== 'object' || expression === null) return;
    for (const [operator, operands] of Object.entries(expression)) {
      if (operator === 'Value') {
        if (steps !== undefined) this.named.push(...entitiesIn(operands));
      } else if (OPENING.includes(operator)) {
        const { left, attr, ...others } = operands as Operands;
        const names = operator === 'has' ? [attr ?? []].flat().slice(0, -1) : [attr ?? []].flat();
        const isFollowed = operator === 'has' || steps !== undefined;
        if (isFollowed) for (const name of names) this.attributes.add(name);
        const before = (steps ?? 0) + (isFollowed ? names.length : 0);
        this.steps = Math.max(this.steps, before);
        this.add(left, before);
        for (const other of Object.values(others)) this.add(other);
      } else if (typeof operands === 'object' && operands !== null) {
        for (const operand of Object.values(operands)) this.add(operand, steps);
      }
    }
  }
}

/**
 * What policies of that reach can get to from these values, which may be entities, or have some in
 * them: the nearest first. `attrsOf` is asked for what is known of an entity, by its
 * `entityKey`.
 */
export function reachedFrom(
  values: readonly Json[],
  { attributes, steps }: Reach,
  attrsOf: (key: string) => JsonObject,
): ReadonlyMap<string, EntityUid> {
  const reached = new Map<string, EntityUid>();
  let next = values;
  for (let left = steps; next.length > 0 && left >= 0; left -= 1) {
    const members: Json[] = [];
    const follow = (record: JsonObject): void => {
      for (const name of attributes) {
        if (Object.hasOwn(record, name)) members.push(record[name] ?? null);
      }
    };
    for (const value of next) {
      if (!isRecord(value)) continue;
      const record = value as JsonObject;
      // A record of two texts looks the same: then it is followed as both.
      if (left > 0) follow(record);
      const uid = entityOf(record);
      if (uid === undefined) continue;
      const key = entityKey(uid);
      if (reached.has(key)) continue;
      reached.set(key, uid);
      if (left > 0) follow(attrsOf(key));
    }
    next = members;
  }
  return reached;
}

function entityOf(record: JsonObject): EntityUid | undefined {
  const { type, id } = (record['__entity'] ?? record) as JsonObject;
  return typeof type === 'string' && typeof id === 'string' ? { type, id } : undefined;
}

function distinct(entities: readonly EntityUid[]): EntityUid[] {
  return [...new Map(entities.map((uid) => [entityKey(uid), uid])).values()];
}
