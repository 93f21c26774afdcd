/** JSON parsing for every program. A house rule keeps `JSON.parse` to this file. */

const BACKSLASH = 0x5c;
const WHITESPACE = ' \t\n\r';

export function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/**
 * Parses JSON, and works around a fault of `JSON.parse` in Node 24 and 26. It can read a key that
 * has an escape as another key that it has seen before: `"\n"` as `"\\"`, or `"for\u0063e"` as
 * `"for\\u"`. That would hide a tool's argument from a policy, and make a sound audit record look
 * altered. The wrong key always contains a backslash, so only a result with such a key is parsed
 * again.
 */
export function fromJson<Value = unknown>(text: string): Value {
  const value = JSON.parse(text);
  return text.includes('\\') && hasKeyWithBackslash(value) ? parseWithNumberedKeys(text) : value;
}

/**
 * Parses JSON, or returns undefined if it is invalid. The parser's message is dropped, because it
 * quotes the text.
 */
export function parseJson(text: string): unknown {
  try {
    return fromJson(text);
  } catch {
    return undefined;
  }
}

/** Parses a JSON object, or returns undefined for any other text. */
export function parseObject(text: string): Readonly<Record<string, unknown>> | undefined {
  const value = parseJson(text);
  return isRecord(value) ? value : undefined;
}

/** The position of the quote that ends the JSON string whose content starts at `from`. */
export function closingQuote(text: string, from: number): number {
  for (let at = text.indexOf('"', from); at >= 0; at = text.indexOf('"', at + 1)) {
    let before = at - 1;
    while (text.charCodeAt(before) === BACKSLASH) before -= 1;
    if ((at - before) % 2 === 1) return at;
  }
  return text.length;
}

/** Whether the JSON string that ends before `end` is a key. */
export function isBeforeColon(text: string, end: number): boolean {
  let at = end;
  while (at < text.length && WHITESPACE.includes(text.charAt(at))) at += 1;
  return text[at] === ':';
}

/** Every object in a parsed value. There is no recursion, because the nesting has no limit. */
function objectsIn(value: unknown): Record<string, unknown>[] {
  const objects: Record<string, unknown>[] = [];
  const open = [value];
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    if (typeof next !== 'object' || next === null) continue;
    if (isRecord(next)) objects.push(next);
    for (const member of Object.values(next)) if (typeof member === 'object') open.push(member);
  }
  return objects;
}

/**
 * Whether any key in a value has a backslash. This runs for nearly every model request, so it
 * builds no lists of objects or keys.
 */
function hasKeyWithBackslash(value: unknown): boolean {
  const open = [value];
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    if (Array.isArray(next)) for (const item of next) open.push(item);
    if (!isRecord(next)) continue;
    for (const key in next) {
      if (key.includes('\\')) return true;
      if (typeof next[key] === 'object') open.push(next[key]);
    }
  }
  return false;
}

/** Parses valid JSON with a placeholder for each key, and then puts the keys back. */
function parseWithNumberedKeys<Value>(text: string): Value {
  const placeholders = new Map<string, string>();
  const parts: string[] = [];
  let copied = 0;
  for (let start = text.indexOf('"'), end = 0; start >= 0; start = text.indexOf('"', end)) {
    end = closingQuote(text, start + 1) + 1;
    if (!isBeforeColon(text, end)) continue;
    const key: string = JSON.parse(text.slice(start, end));
    if (!placeholders.has(key)) placeholders.set(key, `key${placeholders.size}`);
    parts.push(text.slice(copied, start), `"${placeholders.get(key)}"`);
    copied = end;
  }
  const value = JSON.parse(parts.join('') + text.slice(copied));
  const keys = new Map([...placeholders].map(([key, placeholder]) => [placeholder, key]));
  for (const object of objectsIn(value)) renameKeys(object, keys);
  return value;
}

function renameKeys(object: Record<string, unknown>, keys: ReadonlyMap<string, string>): void {
  const members = Object.entries(object);
  for (const [placeholder] of members) delete object[placeholder];
  for (const [placeholder, value] of members) {
    // The property is defined, because assigning to `__proto__` would change the prototype.
    const property = { value, enumerable: true, writable: true, configurable: true };
    Object.defineProperty(object, keys.get(placeholder) as string, property);
  }
}
