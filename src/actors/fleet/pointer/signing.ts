/** Implements `halo fleet sign-pointer`. Only that command loads this file. */

import { othersCanRead } from '#command-line/files/private-file.js';
import { readPrivateKey, writeSignedFile } from '#command-line/files/signing-key.js';
import type { CommandOutput, Output } from '#command-line/program/command.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { signPointer } from './jws.js';
import { POINTER_BYTES_MAX, type PointerClaims } from './schemas.js';

export async function signPointerFile(
  claims: PointerClaims,
  files: { readonly key: string; readonly output: string | undefined },
  output: Output,
): Promise<CommandOutput> {
  const key = await readPrivateKey(files.key);
  if (await othersCanRead(files.key)) {
    output.err(`halo: ${files.key} is readable by other users: run chmod 600 on it\n`);
  }
  const jws = await signPointer(claims, key);
  const value = { ...claims, jws };
  const text = `${jws}\n`;
  if (text.length > POINTER_BYTES_MAX) {
    throw new UsageError(`the pointer exceeds ${POINTER_BYTES_MAX} bytes: list fewer --previous`);
  }
  if (files.output === undefined) return { value, text };
  await writeSignedFile(files.output, text);
  const expiry = new Date(claims.exp * 1000).toISOString();
  return {
    value,
    text: `Wrote ${files.output}: sequence ${claims.sequence}, expires ${expiry}.\n`,
  };
}
