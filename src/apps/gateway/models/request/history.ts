/**
 * Requests whose earlier messages are stored at a provider. The first turn of an Anthropic thread
 * has the whole conversation, so any provider can serve it. A later turn has only new messages, and
 * `thread_not_found` makes its client send all of them again.
 */
import { isRecord } from '#runtime/json.js';
import { FEATURE_NAMES, FEATURES, supports } from '../../clouds/features.js';
import type { Model, Provider } from '../../config/model.js';
import { Rejection } from '../../errors.js';
import { invalid, type JsonObject } from '../../http/json-object.js';
import type { StoredContext } from './stored-context.js';

const HISTORY_FIELDS = FEATURE_NAMES.filter((name) => FEATURES[name].carriesHistory);
/** These show where a message came from, even if another gateway forwarded it. */
const ID_PREFIXES: Readonly<Record<string, string>> = { bedrock: 'msg_bdrk_', vertex: 'msg_vrtx_' };

/** Removes a new thread that the provider lacks. Throws if it would miss earlier messages. */
export function prepareHistory(body: JsonObject, provider: Provider): void {
  for (const field of HISTORY_FIELDS) {
    const given = body.get(field);
    if (given === undefined || supports(provider, field)) continue;
    if (field !== 'thread') {
      throw invalid(`The provider ${provider.name} lacks "${field}": send the whole conversation.`);
    }
    if (!isRecord(given) || given['type'] !== 'create') throw threadNotFound(provider);
    body.remove(field);
  }
}

/** Throws if the request continues a thread whose first turn went to a provider without threads. */
export function requireStoredThread(
  body: JsonObject,
  { candidates = [] }: Model,
  stored: Pick<StoredContext, 'find'>,
): void {
  const thread = body.get('thread');
  const id = isRecord(thread) ? thread['previous_message_id'] : undefined;
  if (typeof id !== 'string') return;
  const known = stored.find(id)?.provider;
  const origin = candidates.find(({ provider: { name, cloud } }) => {
    if (known !== undefined) return name === known;
    const prefix = cloud && ID_PREFIXES[cloud.type];
    return prefix !== undefined && id.startsWith(prefix);
  });
  if (origin && !supports(origin.provider, 'thread')) throw threadNotFound(origin.provider);
}

export function continuesThread(body: JsonObject): boolean {
  const thread = body.get('thread');
  return isRecord(thread) && thread['type'] !== 'create';
}

function threadNotFound({ name }: Provider): Rejection {
  const message = `The provider ${name} stores no threads: send the whole conversation.`;
  return new Rejection('thread_not_found', message);
}
