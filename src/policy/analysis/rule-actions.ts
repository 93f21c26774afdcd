/**
 * Finds the schema's actions that a rule applies to, with the types of their principals and
 * resources. The validation's warnings use this.
 */
import type { PolicyJson, SchemaJson } from '@cedar-policy/cedar-wasm/nodejs';
import { type EntityUid, entitiesIn, entityKey } from '../entity-uid.js';
import type { ActionFacts } from './action-facts.js';
import { ACTION_TYPE, inNamespace } from './schema-types.js';

export const PARTIES = ['principal', 'resource'] as const;
export type Party = (typeof PARTIES)[number];

export interface RuleAction extends Readonly<Record<Party, readonly string[]>> {
  readonly uid: EntityUid;
  /** The `entityKey` of the action and of the groups that it is in. */
  readonly keys: ReadonlySet<string>;
}

export class RuleActions {
  private readonly all: RuleAction[] = [];

  constructor(
    schema: SchemaJson<string>,
    readonly facts: ActionFacts,
  ) {
    for (const [namespace, { actions }] of Object.entries(schema)) {
      for (const [id, { appliesTo }] of Object.entries(actions)) {
        const uid = { type: inNamespace(namespace, ACTION_TYPE), id };
        const keys = new Set([entityKey(uid)]);
        for (const key of keys) {
          for (const group of facts.groups.get(key) ?? []) keys.add(entityKey(group));
        }
        const { principalTypes = [], resourceTypes = [] } = appliesTo ?? {};
        this.all.push({ uid, keys, principal: principalTypes, resource: resourceTypes });
      }
    }
  }

  /** Returns the actions in a rule's scope, each with only the types that the scope admits. */
  of(rule: PolicyJson): RuleAction[] {
    const named = [...entitiesIn(rule.action)].map(entityKey);
    return this.all
      .filter(({ keys }) => rule.action.op === 'All' || named.some((key) => keys.has(key)))
      .map((action) => ({
        ...action,
        principal: action.principal.filter((type) => this.admits(rule.principal, type)),
        resource: action.resource.filter((type) => this.admits(rule.resource, type)),
      }))
      .filter((action) => PARTIES.every((party) => action[party].length > 0));
  }

  canBeIn(type: string, groupType: string): boolean {
    return type === groupType || this.facts.ancestorTypes.get(type)?.has(groupType) === true;
  }

  private admits(constraint: PolicyJson[Party], type: string): boolean {
    if (constraint.op === 'is' && constraint.entity_type !== type) return false;
    const [entity] = entitiesIn(constraint);
    if (entity === undefined) return true;
    return constraint.op === '==' ? entity.type === type : this.canBeIn(type, entity.type);
  }
}
