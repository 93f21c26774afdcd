import { createPrivateKey, generateKeyPairSync } from 'node:crypto';
import { readOrCreatePrivateFile, readText, whyUnreadable } from '#cli/files/private-file.js';
import type { OptionSpec } from '#cli/options/option-table.js';
import { CodedError } from '#runtime/failure.js';
import type { Random } from '#runtime/random.js';

/** The key file that development mode creates in the data directory. */
export const TOKEN_KEY_NAME = 'token-key.pem';
const GROUP = 'Agent identity:';

export const AGENT_OPTIONS = [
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
  readonly hasPolicy: boolean;
  readonly filesDir: string | null;
}

/** The settings that HTTP threads receive. */
export interface AgentSettings {
  readonly issuer: string;
  /** PEM; the first one signs. Empty: agent identity is disabled. */
  readonly keys: readonly string[];
  /** Whether there is a policy directory, whose settings exchanges have to wait for. */
  readonly hasPolicy: boolean;
  readonly filesDir: string | null;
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

export async function agentSettings(
  { keyFile, createsKey, ...others }: AgentOptions,
  issuer: string,
  random: Random,
): Promise<AgentSettings> {
  if (keyFile === null) return { issuer, keys: [], ...others };
  return { issuer, keys: await readTokenKeys(keyFile, createsKey ? random : undefined), ...others };
}
