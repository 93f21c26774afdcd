/** The default masking profile: common names, known token formats, and what gateways hide. */

import { locateCredentials } from '#secrets/credentials.js';
import { isNamed, type OwnFormat, patternsOf } from '#secrets/own-formats.js';
import { SECRET_FORM } from '#secrets/secret-forms.js';
import { type Masking, type MaskingKey, prepareMasking } from './masking.js';
import type { MaskingProfile, PatternRule } from './profile.js';
import { SECRET_FIELDS, SECRET_TEXTS } from './secret-names.js';

/**
 * Each pattern matches in linear time: it is either bounded and anchored to the start of a run of
 * its characters, or cannot encounter its own prefix again before it ends.
 */
const SECRET_PATTERNS: ReadonlyArray<Omit<PatternRule, 'treatment'>> = [
  {
    name: 'private keys',
    pattern:
      '-----BEGIN [A-Z ]{0,32}PRIVATE KEY(?: BLOCK)?-----' +
      '[^]*?(?:-----END [A-Z ]{0,32}PRIVATE KEY(?: BLOCK)?-----|$)',
    sign: '-----BEGIN',
  },
  { name: 'forms of issuers', pattern: `\\b(?:${SECRET_FORM})` },
  {
    name: 'forms of issuers behind what is encoded',
    pattern: `(?<=%[0-9A-F]{2}|\\\\[nrt])(?:${SECRET_FORM})`,
    sign: '%[0-9A-F]{2}|\\\\[nrt]',
  },
  {
    name: 'passwords in addresses',
    pattern: '(?<=://)[^\\s/?#@:]{0,256}:[^\\s/?#]{1,256}(?=@)',
    sign: '://[^\\s/?#]{1,512}@',
  },
  { name: 'bots of Telegram', pattern: '(?<=\\b(?:bot)?[0-9]{8,10}:)AA[\\w-]{32,34}', sign: ':AA' },
];

/**
 * Fields with a secret's name are removed. Secrets inside text are replaced by an HMAC: most are
 * too random to brute-force, and resources that only look like secrets must stay distinguishable.
 */
export const DEFAULT_MASKING: MaskingProfile = {
  name: 'default',
  fields: SECRET_FIELDS,
  patterns: [...SECRET_PATTERNS, ...SECRET_TEXTS].map((rule): PatternRule => {
    return { ...rule, treatment: 'recognise' };
  }),
  locate: (text) => locateCredentials(text),
};

/** Returns the default masking, to which a company's own formats can be added at any time. */
export function defaultMaskingWithFormats(
  key: MaskingKey,
): Masking & { setFormats(formats: readonly OwnFormat[]): void } {
  const standard = prepareMasking(DEFAULT_MASKING, key);
  let current = standard;
  return {
    ...standard,
    mask: (value, name) => current.mask(value, name),
    matchesIn: (text, isStrict) => current.matchesIn(text, isStrict),
    setFormats(formats) {
      const patterns = [...DEFAULT_MASKING.patterns, ...formats.map(maskingRuleOf)];
      const locate = (text: string) => locateCredentials(text, formats);
      const profile = { ...DEFAULT_MASKING, patterns, locate };
      current = formats.length > 0 ? prepareMasking(profile, key) : standard;
    },
  };
}

function maskingRuleOf(format: OwnFormat): PatternRule {
  const [prefix, rest] = patternsOf(format);
  const pattern = isNamed(format) ? `(?<=${prefix})${rest}` : prefix + rest;
  return { name: format.name, pattern, sign: prefix, treatment: 'recognise' };
}
