import type { Ask } from '#runtime/actors/contract.js';
import { apiKeys } from '../../api-keys/contract.js';

/** Adds `keyName` and `keyOwner` to the items that have an API key's ID. */
export async function withKeyNames<
  Page extends { readonly items: readonly { readonly key?: string | undefined }[] },
>(page: Page, ask: Ask): Promise<Page> {
  const ids = new Set(page.items.flatMap((item) => item.key ?? []));
  if (ids.size === 0) return page;
  const keys = new Map((await ask(apiKeys).names([...ids])).map((key) => [key.id, key]));
  const items = page.items.map((item) => {
    const key = keys.get(item.key ?? '');
    return key === undefined ? item : { keyName: key.name, keyOwner: key.user, ...item };
  });
  return { ...page, items };
}
