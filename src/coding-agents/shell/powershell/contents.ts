/**
 * Follows the content of files through PowerShell's values, so that the guard can tell whether
 * `(Get-Content .env) -replace 'a', 'b' | Set-Content .env` keeps the file's secrets.
 */
import type { Content } from '../../hooks/file-changes.js';
import { regExpOf } from '../changes/patterns.js';
import { opaque, type Value } from './values.js';

/** Returns what is known to be in the values. Of several alternatives, none is certain. */
export function contentIn(values: readonly Value[] = []): Content {
  return values.flatMap(({ content, document, options, value }) => {
    if (options !== undefined) return [];
    return content ?? [{ text: document?.content.value ?? value }];
  });
}

/** Returns the value for a selection of its lines, which can lack any of them. */
export function withoutContent(value: Value): Value {
  return value.content === undefined ? value : { ...value, content: [] };
}

/** Returns the result of the operator `-replace` or, with `isLiteral`, of the method `Replace`. */
export function replaced(
  values: readonly Value[],
  [searched, replacement]: readonly Value[],
  isLiteral: boolean,
): Value {
  if (searched === undefined || searched.computed) return opaque();
  const text = replacement?.value ?? '';
  const edit = (input: string): string =>
    isLiteral
      ? input.replaceAll(searched.value, () => text)
      : input.replace(regExpOf(searched.value, 'perl', 'gim'), text);
  return { ...opaque(), content: [{ input: contentIn(values), edit }] };
}
