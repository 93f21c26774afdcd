/** `posture.yaml`: what a compliant device must report. */

import { array, defaulted, define, type Infer, object, optional } from 'superstruct';
import { isPublicKey } from '#audit/verifier/public-key.js';
import { isWebhookAddress, webhookAddressExpected } from '#delivery/webhook-address.js';
import type { SettingsFile } from '#policy/files/settings-file.js';
import { POSTURE_FILE } from '#policy/request/posture.js';
import { durationMs } from '#runtime/time/duration.js';
import { DAY_MS } from '#runtime/time/units.js';
import type { YamlReader } from '#runtime/yaml/yaml-reader.js';
import { flag, name, text, word } from '#runtime/yaml/yaml-values.js';
import { isScalarFact, OPERATORS, platformOf, type Rule, versionOf } from './rules.js';

export const MAX_AGE_DEFAULT_MS = 30 * 60_000;
const MAX_AGE_MAX_MS = 90 * DAY_MS;
/** A lower `maxAge` gets a warning, because `halod` reports every five minutes, with jitter. */
const MAX_AGE_ADVISED_MS = 10 * 60_000;
const HALOD_PLATFORMS = ['linux', 'macos', 'windows'];
const RULES_MAX = 100;
const VALUES_MAX = 1_000;
const KEYS_MAX = 16;
const ED25519_KEY = /^[\w-]{43}$/;

const maxAge = define<string>('duration', (value) => {
  const ms = durationMs(value);
  return (ms > 0 && ms <= MAX_AGE_MAX_MS) || 'must be a duration from 1s to 90d, such as 30m';
});

const publicKey = define<string>('key', (value) => {
  const isKey =
    typeof value === 'string' &&
    ED25519_KEY.test(value) &&
    Buffer.from(value, 'base64url').toString('base64url') === value &&
    isPublicKey(Buffer.from(value, 'base64url').toString('hex'));
  return isKey || 'must be an Ed25519 public key in base64url, as `halo fleet keygen` prints it';
});

const rule = object({
  fact: name,
  op: word(...OPERATORS),
  value: define<unknown>('value', () => true),
  hint: optional(text(500)),
  platforms: optional(array(name)),
});

const release = object({
  url: text(4_096),
  channel: name,
  keys: array(publicKey),
  /** Whether the URL may be in a private network, and without TLS. */
  allowPrivate: defaulted(flag, false),
});

const file = object({
  maxAge: optional(maxAge),
  require: defaulted(array(rule), []),
  release: optional(release),
});

/** Where the release pointer comes from, and who may sign it. */
export type ReleaseSettings = Infer<typeof release>;

export interface PostureSettings {
  readonly maxAgeMs: number;
  readonly rules: readonly Rule[];
  readonly release: ReleaseSettings | undefined;
}

function valueFault({ op, value }: Pick<Rule, 'op' | 'value'>): string | undefined {
  if (op === 'in') {
    const isList = Array.isArray(value) && value.length > 0 && value.length <= VALUES_MAX;
    if (isList && value.every(isScalarFact)) return undefined;
    return `a list of 1 to ${VALUES_MAX} strings, numbers or booleans`;
  }
  if (op === 'versionGte') {
    const isVersion = /^v?[\d.]+$/.test(String(value)) && versionOf(value) !== undefined;
    return isVersion ? undefined : 'dotted numbers, such as 14.2.1';
  }
  if (op === 'gte' || op === 'lte') {
    return Number.isFinite(value) ? undefined : 'a number (versionGte compares versions)';
  }
  return isScalarFact(value) ? undefined : 'a string, number or boolean';
}

function ruleOf(yaml: YamlReader, written: Infer<typeof rule>, index: number): Rule {
  const path = ['require', index, 'value'];
  // YAML reads the unquoted version 14.10 as the number 14.1.
  const isUnquoted = written.op === 'versionGte' && typeof written.value === 'number';
  const value = (isUnquoted ? yaml.sourceAt(path) : written.value) as Rule['value'];
  const fault = valueFault({ op: written.op, value });
  if (fault !== undefined) yaml.atPath(path, `${path.join('.')}: ${written.op} requires ${fault}`);
  if (typeof value === 'string' && /^(?:yes|no|on|off)$/i.test(value)) {
    yaml.warnAt(path, `${value} is a string: use true or false for a boolean fact`);
  }
  if (written.platforms?.length === 0) {
    yaml.atPath(['require', index, 'platforms'], 'platforms is empty: name one, or remove the key');
  }
  const platforms = written.platforms?.map(platformOf);
  for (const other of platforms?.filter((one) => !HALOD_PLATFORMS.includes(one)) ?? []) {
    const message = `${other} matches no halod device: halod uses ${HALOD_PLATFORMS.join(', ')}`;
    yaml.warnAt(['require', index, 'platforms'], message);
  }
  return { ...written, value, platforms };
}

function checkRelease(yaml: YamlReader, { url, allowPrivate, keys }: ReleaseSettings): void {
  if (!isWebhookAddress(url, allowPrivate)) {
    yaml.atPath(['release', 'url'], `release.url: must be ${webhookAddressExpected(allowPrivate)}`);
  }
  if (keys.length === 0 || keys.length > KEYS_MAX) {
    yaml.atPath(['release', 'keys'], `release.keys: must have 1 to ${KEYS_MAX} keys`);
  }
}

/** The file's settings are null if it is absent, and no device is then compliant. */
export const postureFile: SettingsFile<PostureSettings | null> = {
  name: POSTURE_FILE,
  absent: null,
  read: (yaml) => {
    const read = yaml.read(file);
    if (read === undefined) return undefined;
    if (read.require.length > RULES_MAX) {
      yaml.atPath(['require', RULES_MAX], `require: at most ${RULES_MAX} rules are allowed`);
      return undefined;
    }
    if (read.release !== undefined) checkRelease(yaml, read.release);
    const maxAgeMs = read.maxAge === undefined ? MAX_AGE_DEFAULT_MS : durationMs(read.maxAge);
    if (maxAgeMs < MAX_AGE_ADVISED_MS) {
      yaml.warnAt(['maxAge'], 'halod reports every 5 minutes: below 10m, devices may turn unknown');
    }
    const rules = read.require.map((written, index) => ruleOf(yaml, written, index));
    return { maxAgeMs, rules, release: read.release };
  },
};
