/** Lays out the long lists of the starter policy. */

const COLUMNS_MAX = 100;

/** A Cedar set of the comma-separated texts. */
export function strings(list: string): string {
  const items = itemsOf(list).map((item) => `"${item}"`);
  return `[\n    ${wrapped(items, ',')}\n  ]`;
}

/** A condition that `field` matches any of the comma-separated patterns. */
export function likeAny(field: string, list: string): string {
  const items = itemsOf(list).map((pattern) => `context.${field} like "${pattern}"`);
  return `(\n    ${wrapped(items, ' ||')}\n  )`;
}

function itemsOf(list: string): string[] {
  return list.split(',').map((item) => item.trim());
}

function wrapped(items: readonly string[], separator: string): string {
  const lines: string[] = [];
  for (const item of items) {
    const longer = `${lines.at(-1)}${separator} ${item}`;
    if (lines.length > 0 && longer.length <= COLUMNS_MAX - 8) lines.splice(-1, 1, longer);
    else lines.push(item);
  }
  return lines.join(`${separator}\n    `);
}
