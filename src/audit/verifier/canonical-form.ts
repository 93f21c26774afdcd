/**
 * The verifier's independent implementation of canonical JSON (RFC 8785). The writer has its own,
 * and `test/audit/format/canonical.test.ts` compares both with a library.
 */

export type JsonValue = null | boolean | number | string | JsonValue[] | JsonMembers;

export interface JsonMembers {
  [name: string]: JsonValue;
}

/**
 * Undefined if the value has no canonical form: a non-finite number, a lone surrogate, or nesting
 * deeper than `depthMax`.
 */
export function canonicalForm(value: JsonValue, depthMax: number): string | undefined {
  switch (typeof value) {
    case 'string':
      return value.isWellFormed() ? JSON.stringify(value) : undefined;
    case 'number':
      // RFC 8785 §3.2.2.3 prescribes ECMAScript's number format, in which −0 is 0.
      return Number.isFinite(value) ? String(value) : undefined;
    case 'boolean':
      return String(value);
    default:
      break;
  }
  if (value === null) return 'null';
  if (depthMax === 0) return undefined;
  return Array.isArray(value) ? formOfArray(value, depthMax) : formOfObject(value, depthMax);
}

function formOfArray(items: readonly JsonValue[], depthMax: number): string | undefined {
  let text = '[';
  for (const [index, item] of items.entries()) {
    const form = canonicalForm(item, depthMax - 1);
    if (form === undefined) return undefined;
    text += index === 0 ? form : `,${form}`;
  }
  return `${text}]`;
}

function formOfObject(members: JsonMembers, depthMax: number): string | undefined {
  let text = '{';
  // The default sort compares UTF-16 code units, as RFC 8785 §3.2.3 requires.
  for (const name of Object.keys(members).sort()) {
    const form = canonicalForm(members[name] ?? null, depthMax - 1);
    const label = canonicalForm(name, 1);
    if (form === undefined || label === undefined) return undefined;
    text += text.length === 1 ? `${label}:${form}` : `,${label}:${form}`;
  }
  return `${text}}`;
}
