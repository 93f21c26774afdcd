/** Resolves an action as requests name it: by its ID, or as `Namespace::Action::"id"`. */
import type { ActionFacts } from '../analysis/action-facts.js';
import { ACTION_TYPE } from '../analysis/schema-types.js';
import { type EntityUid, entityKey } from '../entity-uid.js';

/** The qualified form, needed when several namespaces have an action with the same ID. */
const FULL_ACTION = /^((?:[A-Za-z_]\w*::)*Action)::"(.+)"$/s;

/** An unknown action keeps its ID, and schema validation rejects it later. */
export function resolvedAction({ types }: ActionFacts, action: string): EntityUid {
  const [, type, id] = FULL_ACTION.exec(action) ?? [];
  if (type !== undefined && id !== undefined) return { type, id };
  return { type: types.get(action) ?? ACTION_TYPE, id: action };
}

/** The `entityKey` of an action as a request names it; undefined if no namespace declares it. */
export function actionKeyOf(actions: ActionFacts, action: string): string | undefined {
  const uid = resolvedAction(actions, action);
  return actions.types.has(uid.id) ? entityKey(uid) : undefined;
}
