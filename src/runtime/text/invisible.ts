/**
 * Escapes hidden characters, so that text from an agent cannot look like something else in a
 * terminal or in the web console.
 */

/** Characters that are invisible, look like a space or a line break, or reorder nearby text. */
const INVISIBLE = /(?![ \n])[\p{Cc}\p{Cf}\p{Z}\p{Default_Ignorable_Code_Point}\u2800]/gu;

/** JSON with every `INVISIBLE` character escaped. */
export function visibleJson(value: unknown, indent = 0): string {
  return visibleText(JSON.stringify(value, null, indent) ?? '');
}

/** The text with every `INVISIBLE` character escaped. */
export function visibleText(text: string): string {
  return text.replace(INVISIBLE, (found) =>
    found.replace(/./gs, (half) => `\\u${half.charCodeAt(0).toString(16).padStart(4, '0')}`),
  );
}
