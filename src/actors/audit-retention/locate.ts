/** Finds the archive of a record that has left the live log. */
import { REF_PATTERN } from '#audit/format/format.js';
import type { Store } from '#storage/store.js';
import type { EvidenceName } from '../audit-chain/contract.js';
import { archiveName, type StoredArchive, storedArchives } from './state.js';

/** Returns a sentence that says where the record is, or null if no archive can have it. */
export async function locate(store: Store, name: EvidenceName): Promise<string | null> {
  if ('ref' in name && !REF_PATTERN.test(name.ref)) return null;
  const [oldest] = await store.evidence.page(-1, 1);
  if (oldest === undefined || oldest.seq <= ('seq' in name ? name.seq : 0)) return null;
  const places: string[] = [];
  for await (const archive of storedArchives(store)) {
    if (archive.to < oldest.seq && mayHave(archive, name)) places.push(placeOf(archive));
  }
  if (places.length === 0) return null;
  const subject = 'seq' in name ? `Record ${name.seq} was` : 'The records of that time were';
  return `${subject} moved to ${places.join(' and ')}.`;
}

function mayHave({ from, to, refs }: StoredArchive, name: EvidenceName): boolean {
  if ('seq' in name) return from <= name.seq && name.seq <= to;
  return refs[0] <= name.ref && name.ref <= refs[1];
}

function placeOf({ from, isDeleted, isMoved }: StoredArchive): string {
  const place = `the archive ${archiveName(from)}`;
  if (isDeleted) return `${place}, which retention has since deleted`;
  return isMoved ? `${place}, which an operator has since moved elsewhere` : place;
}
