/** Form fields that take several names. */
import { lazyCard } from '../lazy-card.js';
import type { Field, PickerProps } from './field.js';

/** The longest text: 1,000 users with long addresses, the most that one change can list. */
export const LIST_LENGTH_MAX = 64_000;

const ModelPicker = lazyCard<PickerProps>('models', 'ModelPicker');

/**
 * Returns a field with one name per line. Commas cannot separate them: LDAP group names have some.
 */
export function linesField(
  name: string,
  label: string,
  hint: string,
  initial: readonly string[] = [],
): Field {
  const text = initial.join('\n');
  return {
    name,
    label,
    hint,
    initial: text,
    rows: 2,
    isOptional: true,
    maxLength: LIST_LENGTH_MAX,
  };
}

export function linesIn(text = ''): string[] {
  return distinct(text.split('\n'));
}

export function modelsField(initial: readonly string[] = []): Field {
  return {
    name: 'models',
    label: 'Allowed models',
    hint: 'All others are denied. Separate names or patterns by commas. Empty allows all models.',
    initial: initial.join(', '),
    isOptional: true,
    maxLength: LIST_LENGTH_MAX,
    Picker: ModelPicker,
  };
}

export function modelsIn(text = ''): string[] {
  return distinct(text.split(','));
}

export function distinct(names: readonly string[]): string[] {
  return [...new Set(names.map((name) => name.trim()))].filter((name) => name !== '');
}
