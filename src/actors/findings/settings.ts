/** `secret-formats.yaml`: a company's own formats of secrets, for hiding, notices and masking. */
import { array, enums, integer, object, refine, size, string } from 'superstruct';
import type { SettingsFile } from '#policy/files/settings-file.js';
import { ALPHABETS, type OwnFormat } from '#secrets/own-formats.js';

/** Every admission's response carries the formats. */
const FORMATS_MAX = 20;
/** A shorter value occurs in ordinary text, and is no strong secret. */
const LENGTH_MIN = 16;
const LENGTH_MAX = 1_024;

function textLike(pattern: RegExp, expected: string) {
  return refine(string(), 'format', (value) => pattern.test(value) || `must be ${expected}`);
}

const length = size(integer(), LENGTH_MIN, LENGTH_MAX);

const format = refine(
  object({
    name: textLike(/^[\w ,.-]{1,64}$/, 'up to 64 letters, digits, spaces and the signs _ , . -'),
    prefix: textLike(
      /^[\w.+/=~:-]{3,64}$/,
      'fixed text of 3 to 64 letters, digits and the signs _ . + / = ~ : -',
    ),
    alphabet: enums(Object.keys(ALPHABETS) as OwnFormat['alphabet'][]),
    minLength: length,
    maxLength: length,
  }),
  'lengths',
  ({ minLength, maxLength }) => minLength <= maxLength || 'minLength must not exceed maxLength',
);

const file = object({ formats: size(array(format), 0, FORMATS_MAX) });

export const secretFormatsFile: SettingsFile<readonly OwnFormat[]> = {
  name: 'secret-formats.yaml',
  absent: [],
  read: (yaml) => yaml.read(file)?.formats,
};
