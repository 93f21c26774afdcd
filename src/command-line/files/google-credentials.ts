/** Reads a Google Cloud credentials file as Google's library does. */
import { readFile } from 'node:fs/promises';
import { isRecord, parseJson } from '#runtime/json.js';

/** Returns the file's text if it is a JSON object. An error's message never quotes the file. */
export async function readGoogleCredentials(path: string): Promise<string> {
  const text = await readFile(path, 'utf8').catch(({ code }: NodeJS.ErrnoException) => {
    throw new Error(`${path} cannot be read (${code})`);
  });
  if (isRecord(parseJson(text))) return text;
  throw new Error(`${path} must be a JSON object, in UTF-8 without a byte order mark`);
}
