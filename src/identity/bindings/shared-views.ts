import type { SharedStreams } from '#runtime/streams/shared-view.js';
import type { StoredRecord } from '#storage/store.js';
import { BINDINGS_STREAM } from './record.js';
import { Bindings, LinkedNames } from './state.js';

/** All identity bindings. Actors that need only linked names can use `linksView`. */
export const bindingsView: SharedStreams<Bindings, void, StoredRecord> = {
  streams: [BINDINGS_STREAM],
  emptyState: () => new Bindings(),
  apply: (bindings, record) => bindings.apply(record),
};

/** Only the identities that have several names, which takes far less memory. */
export const linksView: SharedStreams<LinkedNames, void, StoredRecord> = {
  streams: [BINDINGS_STREAM],
  emptyState: () => new LinkedNames(),
  apply: (links, record) => links.apply(record),
};
