import type { View } from '#http/schema/view.js';
import { actor, read, write } from '#runtime/actors/contract.js';
import type { catalog, publication } from './schemas.js';

export type Catalog = View<typeof catalog>;

export interface Publish {
  readonly gateway: string;
  readonly publication: View<typeof publication>;
}

export const catalogs = actor(
  'catalog',
  { threadIndex: 3 },
  {
    /** Omits removed gateways. Sorted by gateway ID, which is creation order. */
    list: read<void, readonly Catalog[]>(),
    publish: write<Publish, null>(),
  },
);
