import type { SharedStreams } from '../../../runtime/streams/shared-view.js';
import type { StoredRecord } from '../../../storage/store.js';
import type { DirectoryUser } from './contract.js';
import { applyDirectory, DIRECTORY_STREAM, DirectoryState } from './state.js';

/** Which users are active. A change is a user's new state, or undefined if it affects everyone. */
export const directoryView: SharedStreams<DirectoryState, DirectoryUser | undefined, StoredRecord> =
  {
    streams: [DIRECTORY_STREAM],
    emptyState: () => new DirectoryState(),
    apply: applyDirectory,
  };
