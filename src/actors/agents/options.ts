/** The server's flags for agent identity, and the loading of the keys that sign agent tokens. */

import { createPrivateKey, generateKeyPairSync } from 'node:crypto';
import { join } from 'node:path';
import {
  readOrCreatePrivateFile,
  readText,
  whyUnreadable,
} from '#command-line/files/private-file.js';
import {
  defineOptions,
  type LateStartup,
  type ServerBasics,
} from '#command-line/options/module-options.js';
import type { GivenOptions, OptionSpec } from '#command-line/options/option-table.js';
import { readPath } from '#command-line/options/option-values.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { CodedError } from '#runtime/failure.js';
import type { Random } from '#runtime/random.js';

/** The key file that development mode creates in the data directory. */
export const TOKEN_KEY_NAME = 'token-key.pem';
const GROUP = 'Agent identity:';

const FLAGS = [
  {
    name: 'token-key-file',
    value: 'FILE',
    group: GROUP,
    help: 'ES256 (P-256) private keys for agent tokens, as PEM; the first one signs',
  },
  {
    name: 'workload-files-dir',
    value: 'DIR',
    group: GROUP,
    help: 'Directory that contains every file named in workloads.yaml',
  },
] as const satisfies ReadonlyArray<OptionSpec<string>>;

export interface AgentOptions {
  /** null: agent identity is disabled. */
  readonly keyFile: string | null;
  readonly createsKey: boolean;
  readonly filesDir: string | null;
}

/** The settings that HTTP threads receive. */
export interface AgentSettings {
  readonly issuer: string;
  /** PEM; the first one signs. Empty: agent identity is disabled. */
  readonly keys: readonly string[];
  readonly filesDir: string | null;
}

export const agentOptions = defineOptions({
  name: 'agents',
  flags: FLAGS,
  parse: readAgentOptions,
  paths: ({ keyFile, filesDir }) => [keyFile, filesDir],
  forHttp: loadAgentSettings,
});

function readAgentOptions(
  given: GivenOptions<(typeof FLAGS)[number]['name']>,
  { dev, dataDir, publicUrl }: ServerBasics,
): AgentOptions {
  const named = readPath(given, 'token-key-file');
  const createsKey = dev && dataDir !== undefined;
  if (named !== undefined && !createsKey && publicUrl === null) {
    throw new UsageError(
      `${given.origin('token-key-file')} requires --public-url, the issuer of agent tokens. ` +
        'Set HALO_PUBLIC_URL to the URL at which clients reach this server. After an import, use ' +
        'the old server’s URL, such as http://127.0.0.1:8080, so that its tokens stay valid',
    );
  }
  return {
    keyFile: named ?? (createsKey ? join(dataDir, TOKEN_KEY_NAME) : null),
    createsKey,
    filesDir: readPath(given, 'workload-files-dir') ?? null,
  };
}

async function loadAgentSettings(
  { keyFile, createsKey, filesDir }: AgentOptions,
  { origin, random }: LateStartup,
): Promise<AgentSettings> {
  const create = createsKey ? random : undefined;
  const keys = keyFile === null ? [] : await readTokenKeys(keyFile, create);
  return { issuer: origin, keys, filesDir };
}

const PRIVATE_KEY = /-----BEGIN ([A-Z ]*PRIVATE KEY)-----[^-]+-----END \1-----/g;

export function newTokenKeyPem(): string {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  return privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
}

/** Reads a file of P-256 private keys. Throws `CodedError` `token_key_invalid`. */
export async function readTokenKeys(path: string, create?: Random): Promise<readonly string[]> {
  const invalid = (why: string): CodedError =>
    new CodedError('token_key_invalid', `${path} cannot be used: ${why}`);
  const reading = create ? readOrCreatePrivateFile(path, newTokenKeyPem, create) : readText(path);
  const text = await reading.catch((error: unknown) => {
    throw invalid(whyUnreadable(error));
  });
  const keys = text.match(PRIVATE_KEY) ?? [];
  if (keys.length === 0) throw invalid('it contains no PEM private key');
  if (keys.length !== text.match(/-----BEGIN [A-Z ]*PRIVATE KEY/g)?.length) {
    throw invalid('one of its keys is incomplete');
  }
  const wrong = keys.findIndex((pem) => !isP256(pem));
  if (wrong >= 0) throw invalid(`key ${wrong + 1} is not an unencrypted P-256 private key`);
  return keys;
}

function isP256(pem: string): boolean {
  try {
    return createPrivateKey(pem).asymmetricKeyDetails?.namedCurve === 'prime256v1';
  } catch {
    return false;
  }
}
