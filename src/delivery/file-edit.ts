/** A change to one file of the policy directory, wherever that file is kept. */
import { diffArrays } from 'diff';
import { decodeText, encodingOf, TextError } from '#runtime/text/decode-text.js';

/** The change cannot be made to the file as it is now. Retrying would not help. */
export class ObsoleteChange extends Error {}

export interface FileEdit {
  readonly file: string;
  /**
   * Returns the validated result, or `text` itself if it already has the change. `text` is '' for a
   * missing file, and `read` returns another file of the same version. Throws `ObsoleteChange`.
   */
  apply(text: string, read: (name: string) => Promise<string>): Promise<string>;
}

/** Returns a file's content, which is empty for a missing file. */
type ReadBytes = (name: string) => Promise<Buffer>;

/** Applies the edit. Returns undefined if the file already has it. Throws `ObsoleteChange`. */
export async function editedBytes(
  edit: FileEdit,
  bytes: Buffer,
  read: ReadBytes,
): Promise<Buffer | undefined> {
  const text = decoded(edit.file, bytes);
  const result = await edit.apply(text, async (name) => decoded(name, await read(name)));
  if (result === text) return undefined;
  const edited = encodedLike(bytes, text, result);
  // The change may have added a character that no policy file can have.
  decoded(edit.file, edited);
  return edited;
}

function decoded(name: string, bytes: Buffer): string {
  try {
    return decodeText(bytes);
  } catch (error) {
    throw error instanceof TextError ? new ObsoleteChange(`${name}: ${error.message}`) : error;
  }
}

/** Encodes the new text like the original, with its byte-order mark and each line's ending. */
function encodedLike(original: Buffer, before: string, after: string): Buffer {
  const encoding = encodingOf(original);
  const written = new TextDecoder(encoding, { ignoreBOM: true }).decode(original);
  const endings = written.match(/\r\n?|\n/g) ?? [];
  const [usual = '\n'] = endings;
  const lines = [written.startsWith('\uFEFF') ? '\uFEFF' : ''];
  let next = 0;
  for (const { value, added, removed } of diffArrays(linesOf(before), linesOf(after))) {
    for (const line of value) {
      if (!removed) lines.push(line.replace('\n', added ? usual : (endings[next] ?? usual)));
      if (!added) next += 1;
    }
  }
  const bytes = Buffer.from(lines.join(''), encoding === 'utf-8' ? 'utf8' : 'utf16le');
  return encoding === 'utf-16be' ? bytes.swap16() : bytes;
}

function linesOf(text: string): string[] {
  return text.split(/(?<=\n)/);
}
