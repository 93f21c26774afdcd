/** Binds the storage interface's types to the runtime's. */
import type { SharedViews } from '#runtime/streams/shared-view.js';
import type {
  CatchUp,
  Changes,
  DocumentKey,
  Locked,
  Position,
  StoredRecord,
  UnitOfWork,
} from '../store.js';

export type Views = SharedViews<StoredRecord>;

export interface StorageTypes {
  position: Position;
  record: StoredRecord;
  locked: Locked;
  needs: Pick<UnitOfWork, 'kv' | 'rows' | 'documents' | 'isOptimistic' | 'fence'>;
  documentKey: DocumentKey;
  documents: NonNullable<CatchUp['documents']>;
  changes: Changes;
}
