/** The wire format of an entry in `secret-formats.yaml`, which both gateways and hooks get. */
import { count, fields, name, word } from '#http/schema/schema.js';
import { ALPHABETS, type OwnFormat } from '#secrets/own-formats.js';

export const secretFormat = fields({
  name: name('What findings call such a secret.'),
  prefix: name('The text with which it begins.'),
  alphabet: word(Object.keys(ALPHABETS) as OwnFormat['alphabet'][], 'What follows the prefix.'),
  minLength: count('The fewest characters after the prefix.'),
  maxLength: count('The most characters after the prefix.'),
});
