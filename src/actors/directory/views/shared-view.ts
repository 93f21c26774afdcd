import type { SharedStreams } from '#runtime/streams/shared-view.js';
import type { StoredRecord } from '#storage/store.js';
import type { DirectoryUser } from '../contract.js';
import { applyDirectory, DIRECTORY_STREAM, DirectoryState } from './state.js';

/** User status. Listeners get the changed user, or undefined if a change affects all users. */
export const directoryView: SharedStreams<DirectoryState, DirectoryUser | undefined, StoredRecord> =
  {
    streams: [DIRECTORY_STREAM],
    emptyState: () => new DirectoryState(),
    apply: applyDirectory,
  };
