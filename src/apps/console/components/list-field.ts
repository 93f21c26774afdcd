/** Form fields that take several names. */
import type { Field } from './action.js';

/** A team of a few hundred users. */
const LENGTH_MAX = 20_000;

export function listField(
  name: string,
  label: string,
  hint: string,
  initial: readonly string[] = [],
): Field {
  return {
    name,
    label,
    hint,
    initial: initial.join(', '),
    isOptional: true,
    maxLength: LENGTH_MAX,
  };
}

export function modelsField(initial?: readonly string[]): Field {
  const hint = 'Such as claude-sonnet-*, claude-haiku-*. Leave it empty for all models.';
  return listField('models', 'Models', hint, initial);
}

export function listIn(text = ''): string[] {
  return [...new Set(text.split(',').map((one) => one.trim()))].filter((one) => one !== '');
}
