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
    initial: listText(initial),
    isOptional: true,
    maxLength: LENGTH_MAX,
  };
}

export function modelsField(initial?: readonly string[]): Field {
  const hint = 'Such as claude-sonnet*, claude-haiku*. Leave it empty for all models.';
  return listField('models', 'Models', hint, initial);
}

/** A backslash keeps a comma in its name, as a group from LDAP needs. */
export function listText(names: readonly string[]): string {
  return names.map((one) => one.replace(/[\\,]/g, '\\$&')).join(', ');
}

export function listIn(text = ''): string[] {
  const names = text.match(/(?:\\[\\,]|[^,])+/g) ?? [];
  return [...new Set(names.map((one) => one.replace(/\\([\\,])/g, '$1').trim()))].filter(
    (one) => one !== '',
  );
}
