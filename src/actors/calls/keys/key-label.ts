/** An API key as `halo spend` displays it, and the ID that such a label stands for. */

import { operation } from '#client/api/operations.js';
import { type Api, ApiError } from '#command-line/api/api.js';
import { optionalGet } from '#command-line/api/unknown-name.js';

const ID_END_LENGTH = 6;
const KEY_ID = /^key_[\da-f-]{36}$/;
/** Keys per search. The limit is high, because names that only contain the text match too. */
const SEARCHED_MAX = 200;
const NAMED_MAX = 5;

/**
 * Labels a key with its name, its owner and the end of its ID. Names are not unique, and a whole ID
 * would fill half of a terminal.
 */
export function keyLabelOf(id: string, name: string, owner: string | undefined): string {
  return `${name}${owner === undefined ? '' : ` of ${owner}`} (…${id.slice(-ID_END_LENGTH)})`;
}

/**
 * The ID of the key with this label or name; `text` itself if there is none or the server cannot
 * tell. Rejects with `ApiError` if several keys have the name.
 */
export async function resolveKey(api: Api, text: string): Promise<string> {
  if (KEY_ID.test(text)) return text;
  const idEnd = /\(…([\w-]+)\)$/.exec(text)?.[1];
  const query = { search: idEnd ?? text, limit: SEARCHED_MAX };
  const { items = [] } = await optionalGet(api, operation('GET /api/v1/api-keys', { query }));
  const keys = items.filter(({ id, name }) =>
    idEnd === undefined ? name === text : id.endsWith(idEnd),
  );
  if (keys.length <= 1) return keys[0]?.id ?? text;
  const named = keys.slice(0, NAMED_MAX).map(({ id, user }) => `${id} (${user})`);
  const choices = named.join(', ') + (keys.length > NAMED_MAX ? ' and others' : '');
  throw new ApiError(`${keys.length} API keys are named ${text}: specify one of ${choices}`);
}
