/**
 * Passes a column of many rows as one parameter, with one string per line. The strings, such as
 * canonical JSON, must not contain line breaks. For an array, `pg` escapes each string, which takes
 * 2 µs per event. A string with a line break makes the columns uneven, which their NOT NULL
 * constraints reject.
 */

/** `texts` must not be empty. */
export function lines(texts: readonly string[]): string {
  return texts.join('\n');
}

/** The SQL expression that splits such a parameter into an array. */
export function linesOf(parameter: string): string {
  return `string_to_array(${parameter}::text, E'\\n')`;
}
