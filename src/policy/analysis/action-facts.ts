/**
 * Extracts from a schema what decisions need to know about its actions and entity types, such as
 * which context values the server supplies. It runs once, when a policy is validated.
 *
 * An `entityKey` is an entity as text, such as `Action::"deploy"`. A type is plain if it has only
 * strings, integers, booleans, and records and sets of those.
 */

import type { SchemaJson } from '@cedar-policy/cedar-wasm/nodejs';
import { type EntityUid, entityKey } from '../entity-uid.js';
import { declaresAgent, resemblesAgent } from '../request/agent-context.js';
import { declaredArguments } from '../request/arguments.js';
import { declaresGrants, GRANTS } from '../request/grants.js';
import { declaresPosture } from '../request/posture.js';
import { type ServerName, serverNamesOf } from '../request/server-context.js';
import { fileIssue, type PolicyIssue } from '../validation/issue.js';
import type { EntityPaths } from './entity-paths.js';
import {
  ACTION_TYPE,
  inNamespace,
  NO_ATTRIBUTES,
  type SchemaType,
  SchemaTypes,
} from './schema-types.js';

export interface ActionFacts {
  /** Required attributes by entity type. Enumerated types have no entry. */
  readonly requiredAttributes: ReadonlyMap<string, readonly string[]>;
  /** Server-supplied context names, by the action's `entityKey`. */
  readonly serverNames: ReadonlyMap<string, readonly ServerName[]>;
  /** The actions whose context declares `modelName` as a string. */
  readonly modelNames: ReadonlySet<string>;
  /** All declared context names, by the action's `entityKey`. */
  readonly contextNames: ReadonlyMap<string, readonly string[]>;
  /** `entityKey` of actions whose `context.agent` the server supplies. */
  readonly agentContexts: ReadonlySet<string>;
  /** The type of `context.arguments`, by the action's `entityKey`. */
  readonly toolArguments: ReadonlyMap<string, SchemaType>;
  /** By entity type: the types that its entities can be in, directly or not. */
  readonly ancestorTypes: ReadonlyMap<string, ReadonlySet<string>>;
  /** `entityKey` of actions whose caller-supplied context is plain: see `SchemaTypes.isPlain`. */
  readonly plainContexts: ReadonlySet<string>;
  /** Where entities are in the context of an action, by its `entityKey`. */
  readonly inContexts: ReadonlyMap<string, ReadonlyMap<string, EntityPaths>>;
  /** Where entities are in an entity's attributes, by entity type. */
  readonly inAttributes: ReadonlyMap<string, ReadonlyMap<string, EntityPaths>>;
  /** Entity types whose attributes are plain. */
  readonly plainTypes: ReadonlySet<string>;
  /** Entity types whose `grants` the server supplies. */
  readonly granted: ReadonlySet<string>;
  /** Entity types that declare `posture`. */
  readonly postured: ReadonlySet<string>;
  /** Action types by action ID; undefined for an ID that several namespaces declare. */
  readonly types: ReadonlyMap<string, string | undefined>;
  /** The direct parents of an action or action group, by its `entityKey`. */
  readonly groups: ReadonlyMap<string, readonly EntityUid[]>;
}

/**
 * Reads the schema, and adds its mistakes to `issues`. `schema` must have fully qualified names.
 * `file` is its file name, for issues.
 */
export function actionFacts(
  schema: SchemaJson<string>,
  file: string,
  issues: PolicyIssue[],
): ActionFacts {
  const schemaTypes = new SchemaTypes(schema);
  const serverNames = new Map<string, readonly ServerName[]>();
  const contextNames = new Map<string, readonly string[]>();
  const modelNames = new Set<string>();
  const agentContexts = new Set<string>();
  const toolArguments = new Map<string, SchemaType>();
  const plainContexts = new Set<string>();
  const inContexts = new Map<string, ReadonlyMap<string, EntityPaths>>();
  const types = new Map<string, string | undefined>();
  const groups = new Map<string, readonly EntityUid[]>();
  for (const [namespace, { actions }] of Object.entries(schema)) {
    const type = inNamespace(namespace, ACTION_TYPE);
    for (const [name, { appliesTo, memberOf = [] }] of Object.entries(actions)) {
      const key = entityKey({ type, id: name });
      types.set(name, types.has(name) ? undefined : type);
      const parents = memberOf.map((group) => ({ type: group.type ?? type, id: group.id }));
      if (parents.length > 0) groups.set(key, parents);
      const context = (appliesTo?.context as SchemaType | undefined) ?? NO_ATTRIBUTES;
      contextNames.set(key, Object.keys(schemaTypes.resolve(context).attributes ?? {}));
      const { modelName } = schemaTypes.resolve(context).attributes ?? {};
      if (schemaTypes.is(modelName, 'String')) modelNames.add(key);
      const { declared, faults } = serverNamesOf(schemaTypes, context);
      if (declared.length > 0) serverNames.set(key, declared);
      for (const [fault, message] of faults) {
        const code = fault === 'caller' ? 'caller_shape' : 'time_shape';
        issues.push({ ...fileIssue(file, `${name} declares ${message}`), code });
      }
      if (declaresAgent(schemaTypes, context)) agentContexts.add(key);
      else if (resemblesAgent(schemaTypes, context)) {
        const message = `Halos does not fill context.agent of ${name}: declare its built-in type`;
        issues.push({ ...fileIssue(file, message), severity: 'warning', code: 'agent_shape' });
      }
      const record = declaredArguments(schemaTypes, context);
      if (record !== undefined) toolArguments.set(key, record);
      const places = schemaTypes.entityPathsWithin(context);
      if (places !== undefined) inContexts.set(key, places);
      if (schemaTypes.isPlain(context, declared)) plainContexts.add(key);
    }
  }
  const ofActions = { serverNames, agentContexts, plainContexts, inContexts, types, groups };
  const ofEntities = {
    ancestorTypes: ancestorTypesOf(schema),
    ...entityTypesOf(schema, schemaTypes),
  };
  return { ...ofActions, contextNames, modelNames, toolArguments, ...ofEntities };
}

function ancestorTypesOf(schema: SchemaJson<string>): Map<string, Set<string>> {
  const all = new Map<string, Set<string>>();
  for (const [namespace, { entityTypes }] of Object.entries(schema)) {
    for (const [name, type] of Object.entries(entityTypes)) {
      if ('enum' in type) continue;
      all.set(inNamespace(namespace, name), new Set(type.memberOfTypes));
    }
  }
  // Computes the transitive closure: iterating a `Set` also visits items added meanwhile.
  for (const types of all.values()) {
    for (const type of types) for (const next of all.get(type) ?? []) types.add(next);
  }
  return all;
}

function entityTypesOf(
  schema: SchemaJson<string>,
  types: SchemaTypes,
): Pick<
  ActionFacts,
  'requiredAttributes' | 'plainTypes' | 'inAttributes' | 'granted' | 'postured'
> {
  const requiredAttributes = new Map<string, readonly string[]>();
  const plainTypes = new Set<string>();
  const granted = new Set<string>();
  const postured = new Set<string>();
  const inAttributes = new Map<string, ReadonlyMap<string, EntityPaths>>();
  for (const [namespace, { entityTypes }] of Object.entries(schema)) {
    for (const [name, type] of Object.entries(entityTypes)) {
      if ('enum' in type) continue;
      const shape = types.resolve((type.shape as SchemaType | undefined) ?? NO_ATTRIBUTES);
      const full = inNamespace(namespace, name);
      const attributes = Object.entries(shape.attributes ?? {});
      const isGranted = declaresGrants(types, shape);
      if (isGranted) granted.add(full);
      if (declaresPosture(types, shape)) postured.add(full);
      const required = attributes.filter(
        ([attribute, { required }]) => required !== false && !(isGranted && attribute === GRANTS),
      );
      requiredAttributes.set(
        full,
        required.map(([attribute]) => attribute),
      );
      if (types.isPlain(shape)) plainTypes.add(full);
      const places = types.entityPathsWithin(shape);
      if (places !== undefined) inAttributes.set(full, places);
    }
  }
  return { requiredAttributes, plainTypes, inAttributes, granted, postured };
}
