/**
 * The `--config-file` of `halo-shadow`: the candidates (the models on which production requests are
 * replayed), their prices and the spending limit. YAML, and therefore also JSON. Numeric amounts
 * are in microusd; inline prices are per million tokens.
 */

import { dirname, resolve } from 'node:path';
import {
  array,
  coerce,
  defaulted,
  define,
  type Infer,
  object,
  optional,
  type Struct,
  string,
} from 'superstruct';
import { loadConfigFile, startupErrors } from '#command-line/files/config-file.js';
import { othersCanRead, readText, whyUnreadable } from '#command-line/files/private-file.js';
import { parseDurationMs } from '#command-line/options/option-values.js';
import { type PriceEntry, readPriceFile } from '#pricing/price-file.js';
import { CodedError } from '#runtime/failure.js';
import { parseDollars } from '#runtime/text/amount.js';
import { MICROUSD_PER_DOLLAR, unitWarning } from '#runtime/text/dollars.js';
import { onlySecret } from '#runtime/text/secret-lines.js';
import { DAY_MS } from '#runtime/time/units.js';
import type { YamlReader } from '#runtime/yaml/yaml-reader.js';
import { fraction, name, wholeNumber, word } from '#runtime/yaml/yaml-values.js';

/** The most candidates, because each job may be sent to all of them. */
const CANDIDATES_MAX = 16;
/** $1,000 per million tokens, which keeps a call's cost a safe integer. */
const PRICE_MAX = 1_000_000_000;
/** A tenth of a cent. No paid model costs less per million tokens. */
const AMOUNT_MIN = 1_000;
const OUTPUT_TOKENS_MAX = 1_000_000;
const LIMIT_MAX = 999_999_999_999_999;
/**
 * A call's timeout must be below a reservation's lifetime, and within Node's for response headers.
 */
const TIMEOUT_BOUNDS = { minMs: 1_000, maxMs: 300_000 };
const RETENTION_BOUNDS = { minMs: 60_000, maxMs: 90 * DAY_MS };

const duration = (example: string): Struct<string, null> =>
  define<string>(`a duration such as ${example}`, (one) => {
    return (
      (typeof one === 'string' && /^\d+(s|m|min|h|d)$/.test(one)) ||
      `must be a duration such as ${example}`
    );
  });
const address = define<string>('a URL', (one) => {
  if (!isAddress(one)) return 'must be an http or https URL without credentials';
  return (
    !/\/chat\/completions\/*$/.test(new URL(String(one)).pathname) ||
    'must not include /chat/completions'
  );
});

/**
 * Rejects amounts so small that they were meant as dollars. Read as microusd, such prices would
 * disable the limit.
 */
const microusd = (max: number): Struct<number, null> =>
  define<number>('an amount', (one) => {
    const isAmount = Number.isSafeInteger(one) && Number(one) <= max;
    if (isAmount && (one === 0 || Number(one) >= AMOUNT_MIN)) return true;
    const range = `0, or ${AMOUNT_MIN} to ${max}`;
    return `must be an integer in microusd, ${range} (one dollar is 1000000)`;
  });

const headerName = define<string>('a header name', (one) => {
  return (
    (typeof one === 'string' && /^[\w-]{1,64}$/.test(one)) ||
    'must be a header name such as api-key'
  );
});

/** If absent, the prices come from `pricesFile`. */
const prices = {
  inputPrice: optional(microusd(PRICE_MAX)),
  outputPrice: optional(microusd(PRICE_MAX)),
  cachedInputPrice: optional(microusd(PRICE_MAX)),
};
const inlinePrices = object(prices);
const candidate = object({
  name,
  /** The base URL, to which `/chat/completions` is appended. */
  url: address,
  model: name,
  /** If absent, no API key is sent. */
  keyFile: optional(name),
  keyHeader: defaulted(headerName, 'authorization'),
  sample: defaulted(fraction, 1),
  ...prices,
  maxOutputTokens: wholeNumber(1, OUTPUT_TOKENS_MAX),
  /** The request field that carries `maxOutputTokens`. */
  outputLimit: defaulted(word('max_tokens', 'max_completion_tokens'), 'max_tokens'),
  timeout: defaulted(duration('60s'), '60s'),
  /** The input types that the candidate supports in addition to text. */
  takes: defaulted(array(word('tools', 'images')), []),
  /** Request fields that it rejects, and that the comparison can do without. */
  omit: defaulted(array(name), []),
});
const configFile = object({
  candidates: array(candidate),
  limit: coerce(microusd(LIMIT_MAX), string(), (text) => parseDollars(text) ?? text),
  retention: defaulted(duration('30d'), '30d'),
  /** Production's prices, for comparison. */
  production: optional(inlinePrices),
  pricesFile: optional(name),
});

type InlinePrices = Infer<typeof inlinePrices>;

export interface Candidate
  extends Omit<Infer<typeof candidate>, 'timeout' | 'keyFile' | keyof InlinePrices> {
  readonly price: PriceEntry;
  readonly timeoutMs: number;
  /** A secret. */
  readonly key: string | null;
  /** An absolute path. */
  readonly keyFile?: string;
}

export interface ShadowConfig {
  readonly candidates: readonly Candidate[];
  /** Microusd, for all workers and all candidates together. */
  readonly limit: number;
  readonly retentionMs: number;
  /** Null: production is priced by its request's `model`, if `prices` lists it. */
  readonly production: PriceEntry | null;
  readonly prices: ReadonlyMap<string, PriceEntry>;
}

/** Reports a nonfatal problem with a file. The message never contains a key. */
export type Warn = (file: string, message: string) => void;

/** Reads the configuration, and the key and price files that it names. */
export async function readShadowConfig(path: string, warn: Warn): Promise<ShadowConfig> {
  const read = await loadConfigFile(path, {
    parse: parseConfig,
    errors: startupErrors(invalid),
    warn: (message) => warn(path, message),
  });
  if (read.candidates.length === 0) throw invalid(path, 'it defines no candidates');
  if (read.candidates.length > CANDIDATES_MAX) {
    throw invalid(path, `it has more than ${CANDIDATES_MAX} candidates`);
  }
  return configOf(read, path, warn);
}

function parseConfig(yaml: YamlReader): Infer<typeof configFile> | undefined {
  const read = yaml.read(configFile);
  const limit = yaml.sourceAt(['limit']) ?? '';
  const slip = /^\d+$/.test(limit) ? unitWarning(Number(limit)) : undefined;
  if (slip !== undefined) yaml.atPath(['limit'], `limit: ${slip}`);
  const names = read?.candidates.map((one) => one.name) ?? [];
  for (const [index, one] of names.entries()) {
    if (names.indexOf(one) !== index)
      yaml.atPath(['candidates', index, 'name'], 'duplicate candidate name');
  }
  return read;
}

async function configOf(
  read: Infer<typeof configFile>,
  path: string,
  warn: Warn,
): Promise<ShadowConfig> {
  const { retention, limit, pricesFile } = read;
  const table =
    pricesFile === undefined
      ? new Map<string, PriceEntry>()
      : await readPriceFile(resolve(dirname(path), pricesFile)).catch((error: Error) => {
          throw invalid(path, error.message);
        });
  const candidates = read.candidates.map(async (written) => {
    const { timeout, keyFile, inputPrice, outputPrice, cachedInputPrice, ...one } = written;
    const price = entryOf(written, one.name, path) ?? table.get(one.model) ?? table.get(one.name);
    if (price === undefined) {
      throw invalid(
        path,
        `${one.name} needs inputPrice and outputPrice, or an entry in pricesFile`,
      );
    }
    return {
      ...one,
      price,
      ...(keyFile === undefined ? {} : { keyFile: resolve(dirname(path), keyFile) }),
      keyHeader: one.keyHeader.toLowerCase(),
      timeoutMs: durationIn(path, `timeout of ${one.name}`, timeout, TIMEOUT_BOUNDS),
      key:
        keyFile === undefined ? null : await readKey(resolve(dirname(path), keyFile), path, warn),
    };
  });
  return {
    candidates: await Promise.all(candidates),
    limit,
    retentionMs: durationIn(path, 'retention', retention, RETENTION_BOUNDS),
    production: entryOf(read.production ?? {}, 'production', path) ?? null,
    prices: table,
  };
}

/** Converts inline prices to the price table's dollars; undefined if there are none. */
function entryOf(inline: InlinePrices, owner: string, path: string): PriceEntry | undefined {
  const { inputPrice, outputPrice, cachedInputPrice } = inline;
  if ((inputPrice ?? outputPrice ?? cachedInputPrice) === undefined) return undefined;
  if (inputPrice === undefined || outputPrice === undefined) {
    throw invalid(path, `${owner} needs both inputPrice and outputPrice`);
  }
  return {
    input: inputPrice / MICROUSD_PER_DOLLAR,
    output: outputPrice / MICROUSD_PER_DOLLAR,
    cacheRead: (cachedInputPrice ?? inputPrice) / MICROUSD_PER_DOLLAR,
  };
}

/** The key that is in the candidate's file now, or its last one if the file is unusable. */
export async function currentKey({ key, keyFile }: Candidate): Promise<string | null> {
  return keyFile === undefined ? key : readKey(keyFile, keyFile, () => undefined).catch(() => key);
}

async function readKey(file: string, path: string, warn: Warn): Promise<string> {
  const key = await readText(file)
    .then(onlySecret)
    .catch((error: unknown) => {
      throw invalid(path, `the key in ${file} cannot be used (${whyUnreadable(error)})`);
    });
  if (key === '') throw invalid(path, `${file} contains no key`);
  if (!/^[\x21-\x7e]+$/.test(key))
    throw invalid(path, `${file} must contain exactly one key and nothing else`);
  if (await othersCanRead(file)) warn(file, 'A candidate’s key file is readable by other users.');
  return key;
}

function durationIn(
  path: string,
  what: string,
  text: string,
  bounds: { readonly minMs: number; readonly maxMs: number },
): number {
  try {
    return parseDurationMs(what, text, bounds);
  } catch (error) {
    throw invalid(path, error instanceof Error ? error.message : what);
  }
}

function isAddress(text: unknown): boolean {
  if (typeof text !== 'string' || !URL.canParse(text)) return false;
  const { protocol, username, password, hash } = new URL(text);
  return /^https?:$/.test(protocol) && `${username}${password}${hash}` === '';
}

function invalid(path: string, why: string): CodedError {
  return new CodedError('shadow_config_invalid', `${path} cannot be used: ${why}`);
}
