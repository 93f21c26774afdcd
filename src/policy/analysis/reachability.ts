/**
 * Determines which entities a policy can reach in addition to the principal and resource: those
 * whose attributes or groups it reads. The engine receives only these, because it parses all its
 * input on each request.
 *
 * Only `.`, `has`, `in` and tags dereference an entity. No operator extracts a member from a set.
 *
 * For example, `resource.owner in Team::"sre"` follows the attribute `owner` for one step, so the
 * engine needs the owner's entity too.
 */

import type { PolicyJson } from '@cedar-policy/cedar-wasm/nodejs';
import type { Json, JsonObject } from '#audit/format/canonical-json.js';
import { isRecord } from '#runtime/json.js';
import { type EntityUid, entitiesIn, entityKey } from '../entity-uid.js';

export interface Reach {
  /** Entity literals that the policy dereferences. */
  readonly named: readonly EntityUid[];
  /** Attributes that can lead to a dereferenced entity. */
  readonly attributes: readonly string[];
  /** The longest chain of such attributes. */
  readonly steps: number;
}

const DEREFERENCING: readonly string[] = ['.', 'has', 'in', 'is', 'hasTag', 'getTag'];

/**
 * Returns a policy's reach. Only conditions count: a scope does not dereference the entities that
 * it names.
 */
export function reachOf({ conditions }: PolicyJson): Reach {
  const collector = new ReachCollector();
  for (const { body } of conditions) collector.add(body);
  return collector.reach;
}

export function jointReach(all: readonly Reach[]): Reach {
  return {
    named: distinct(all.flatMap(({ named }) => named)),
    attributes: [...new Set(all.flatMap(({ attributes }) => attributes))],
    steps: all.reduce((most, { steps }) => Math.max(most, steps), 0),
  };
}

interface Operands {
  readonly left?: unknown;
  /** An array for `has a.b`. */
  readonly attr?: string | readonly string[];
}

class ReachCollector {
  private readonly named: EntityUid[] = [];
  private readonly attributes = new Set<string>();
  private steps = 0;

  get reach(): Reach {
    return { named: distinct(this.named), attributes: [...this.attributes], steps: this.steps };
  }

  /**
   * Collects from an expression, which is `{ operator: operands }`. `steps` is the number of
   * attributes between its value and a dereferenced entity, and undefined if it leads to none.
   */
  add(expression: unknown, steps?: number): void {
    if (typeof expression !== 'object' || expression === null) return;
    for (const [operator, operands] of Object.entries(expression)) {
      if (operator === 'Value') {
        if (steps !== undefined) this.named.push(...entitiesIn(operands));
      } else if (DEREFERENCING.includes(operator)) {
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
 * The entities reachable from `values` within the given reach, nearest first. `attrsOf` looks up an
 * entity's attributes by its `entityKey`.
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
      // A record of two strings looks like an entity, so it is followed as both.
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
