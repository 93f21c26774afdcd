/** The server's options for connections, and the file with their keys. */
import { hkdfSync } from 'node:crypto';
import { readText, whyUnreadable } from '#command-line/files/private-file.js';
import { defineOptions } from '#command-line/options/module-options.js';
import type { OptionSpec } from '#command-line/options/option-table.js';
import { readPath } from '#command-line/options/option-values.js';
import { CodedError } from '#runtime/failure.js';
import type { Random } from '#runtime/random.js';
import { secretLines } from '#runtime/text/secret-lines.js';

const GROUP = 'Connections to MCP servers:';
const KEY_BYTES = 32;
/** A key's text: at least `KEY_BYTES` in base64, base64url or hex. */
const KEY_TEXT = /^[\w+/-]{43,512}={0,2}$/;
const KEY_LABEL = 'halos/connections/v1';

const FLAGS = [
  {
    name: 'connection-key-file',
    value: 'FILE',
    group: GROUP,
    help: 'Keys that encrypt users’ tokens for MCP servers, one per line; the first one encrypts',
  },
  {
    name: 'connection-files-dir',
    value: 'DIR',
    group: GROUP,
    help: 'Directory that contains every file named in connections.yaml',
  },
] as const satisfies ReadonlyArray<OptionSpec<string>>;

export interface ConnectionOptions {
  /** null: users cannot connect. */
  readonly keyFile: string | null;
  readonly filesDir: string | null;
}

/** The settings that threads receive. */
export interface ConnectionSettings {
  /** Secrets. The first one encrypts. */
  readonly keys: readonly Uint8Array[];
  readonly filesDir: string | null;
}

export const connectionOptions = defineOptions({
  name: 'connections',
  flags: FLAGS,
  parse: (given): ConnectionOptions => ({
    keyFile: readPath(given, 'connection-key-file') ?? null,
    filesDir: readPath(given, 'connection-files-dir') ?? null,
  }),
  forActors: loadConnectionSettings,
  forHttp: (_options, { origin }, settings) => ({ origin, ...settings }),
});

export const NO_CONNECTIONS: ConnectionSettings = { keys: [], filesDir: null };

export function newConnectionKey(random: Random): string {
  return Buffer.from(random.bytes(KEY_BYTES)).toString('base64');
}

/** Reads the keys. Throws `CodedError` `connection_key_invalid`, which never quotes the file. */
async function loadConnectionSettings({
  keyFile,
  filesDir,
}: ConnectionOptions): Promise<ConnectionSettings> {
  if (keyFile === null) return { keys: [], filesDir };
  const invalid = (why: string): CodedError =>
    new CodedError('connection_key_invalid', `${keyFile} cannot be used: ${why}`);
  const text = await readText(keyFile).catch((error: unknown) => {
    throw invalid(whyUnreadable(error));
  });
  const lines = secretLines(text);
  const advice = 'create one with `openssl rand -base64 32`';
  if (lines.length === 0) throw invalid(`it contains no key: ${advice}`);
  const wrong = lines.find((line) => !KEY_TEXT.test(line.text));
  if (wrong !== undefined) throw invalid(`line ${wrong.line} is not a key: ${advice}`);
  const derive = (key: string) => new Uint8Array(hkdfSync('sha256', key, '', KEY_LABEL, KEY_BYTES));
  return { keys: lines.map((line) => derive(line.text)), filesDir };
}
