/**
 * The hidden name that a backup has while it is written or deleted, so that no script takes a
 * partial backup for a whole one.
 */
import { basename, dirname, join } from 'node:path';

export function draftOf(folder: string): string {
  return join(dirname(folder), `.${basename(folder)}.${process.pid}.part`);
}

/** Returns the name that a draft has once it is whole, or undefined if `name` is not a draft's. */
export function finishedName(name: string): string | undefined {
  return /^\.(.+)\.\d+\.part$/.exec(name)?.[1];
}
