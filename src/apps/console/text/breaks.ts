/**
 * Finds where a long name, such as an address or a path, may wrap. On its own, a browser would
 * break it only at a hyphen, or else at any letter. `root.tsx` inserts a `<wbr>` at each place.
 */

/** A part of a name that is no longer than this fits a narrow column, and stays whole. */
const WHOLE_MAX = 18;
/** Matches 24 characters of a longer run, such as a hash or a secret, which may break anywhere. */
const RUN = /[\p{L}\p{N}]{24}(?=[\p{L}\p{N}]{8})/gu;
const LONG_NAME = new RegExp(`[^\\s-]{${WHOLE_MAX + 1},}`, 'g');
/** The places to break, best first: before `@` or after `/`, and then after other punctuation. */
const BREAKS = [/(?=@)|(?<=\/)(?!\/)/, /(?<=[._:,=|&?])(?![._:,=|&?/])/];

function partsOf(name: string, [places, ...worse]: readonly RegExp[]): string[] {
  if (name.length <= WHOLE_MAX) return [name];
  if (places === undefined) return name.replace(RUN, '$& ').split(' ');
  return name.split(places).flatMap((part) => partsOf(part, worse));
}

/** Splits text at the places where a line may end in addition to the usual ones. */
export function breakableParts(text: string): string[] {
  const parts: string[] = [];
  let from = 0;
  for (const { 0: name, index } of text.matchAll(LONG_NAME)) {
    let at = index;
    for (const { length } of partsOf(name, BREAKS).slice(0, -1)) {
      at += length;
      parts.push(text.slice(from, at));
      from = at;
    }
  }
  return [...parts, text.slice(from)];
}
