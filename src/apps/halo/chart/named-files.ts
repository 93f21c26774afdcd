/**
 * For `halo chart`: rewrites the file paths in a YAML file to keys of a Secret or ConfigMap,
 * because a pod has all of those files in one directory.
 */
import { dirname, resolve } from 'node:path';
import { parseDocument } from 'yaml';
import { UsageError } from '#command-line/program/exit-codes.js';
import { decodeText } from '#runtime/text/decode-text.js';
import { FILE_KEY, type TextEntry, textEntries } from '../backup/named-files.js';
import { readSetupFile } from './release.js';

export interface Flattened {
  /** The file, with each path replaced by its key. */
  readonly text: string;
  readonly entries: readonly TextEntry[];
}

/** Replaces each path with the key that `add` returns after it has stored that file. */
export async function flatten(
  file: string,
  add: (path: string, field: string) => Promise<string>,
): Promise<Flattened> {
  const document = parseDocument(decodeText(await readSetupFile(file)));
  const [error] = document.errors;
  if (error !== undefined) {
    throw new UsageError(`${file}, line ${error.linePos?.[0].line ?? 1}: it is not valid YAML`);
  }
  const entries = textEntries(document);
  // An alias shares its node with the anchor.
  const named = new Map(
    entries.filter(({ key }) => FILE_KEY.test(key)).map((one) => [one.node, one.key]),
  );
  for (const [node, field] of named)
    node.value = await add(resolve(dirname(file), node.value), field);
  return { text: document.toString({ lineWidth: 0 }), entries };
}
