import { hasPart } from '#runtime/collections/part-index.js';
import type { ListDevices } from './contract.js';
import type { Device } from './views/state.js';

export const ID_PREFIX = 'dev_';

/**
 * Whether a device passes a list's text filters: `prefix` must begin its user, ID or name, and
 * `part` can be anywhere in its user or name. An ID matches only from its beginning.
 */
export function matchesText(
  { id, name, user }: Device,
  { prefix, part }: Pick<ListDevices, 'prefix' | 'part'>,
): boolean {
  const matches = (text: string | undefined, test: typeof hasPart): boolean =>
    text === undefined ||
    test(user, text) ||
    (text.startsWith(ID_PREFIX) && id.startsWith(text)) ||
    test(name.toLowerCase(), text);
  return matches(prefix, (whole, text) => whole.startsWith(text)) && matches(part, hasPart);
}
