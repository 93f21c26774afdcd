/**
 * Rewrites a chunk of the bundler's output as one function, because Node 20 can cache the compiled
 * code of a function but not of an ES module. `src/runtime/startup/load-bundle.ts` calls it. Every
 * line keeps its number, so the chunk's source map stays valid.
 */
import { isBuiltin } from 'node:module';

/** The bundler's banner, and its replacement for `import.meta.url`. */
export const CHUNK_URL = 'chunkUrl';
export const OPENING = `export default (async function (require, $chunk, ${CHUNK_URL}) { 'use strict';`;

const STATIC_IMPORT = /^import (?:([\w$\s{},*]+) from )?"([^"\n]+)";$/gm;
const DYNAMIC_IMPORT = /(?<![\w$.])import(?=\("[^"\n]+"\))/g;
/** How the chunk of a CommonJS module ends. */
const DEFAULT_EXPORT = /^export default (require_[\w$]+\(\));$/m;
/** The optional export list, which only comments follow. */
const ENDING =
  /(?:^export \{([\w$\s,]*)\};\n)?(?=(?:^\/\*! Bundled[\s\S]*)?^\/\/# sourceMappingURL=)/m;

/** The result is checked against `imports`, the chunk's list in the bundler's metafile. */
export function chunkFunction(name, text, imports) {
  const found = { 'import-statement': 0, 'dynamic-import': 0 };
  const rewritten = text
    .replace(/^#!.*\n(.*\n)/, '$1\n')
    .replace(STATIC_IMPORT, (_, clause, path) => {
      found['import-statement'] += 1;
      return declaration(clause, path);
    })
    .replace(DYNAMIC_IMPORT, () => {
      found['dynamic-import'] += 1;
      return '$chunk';
    })
    .replace(DEFAULT_EXPORT, 'return { default: $1 };')
    .replace(
      ENDING,
      (_, list = '') => `return {${list.replace(/(\S+) as ([\w$]+)/g, '$2: $1')}}; });\n`,
    );
  for (const [kind, count] of Object.entries(found)) {
    const expected = imports.filter((one) => one.kind === kind).length;
    if (count !== expected) throw new Error(`${name} has ${expected} of ${kind}, not ${count}.`);
  }
  // Exports are copied once, and the bundler assigns those of such a module later.
  if (text.includes('__esm(')) throw new Error(`${name} loads an ES module with require().`);
  return rewritten;
}

/** Node's own modules are required, because importing one also loads all of its lazy parts. */
function declaration(clause, path) {
  const value = isBuiltin(path) ? `require("${path}")` : `await $chunk("${path}")`;
  if (clause === undefined) return `${value};`;
  const whole = /^\* as (\S+)$/.exec(clause)?.[1];
  if (whole !== undefined) return `const ${whole} = ${value};`;
  const [, first, named] = /^([\w$]+)?(?:, )?(\{[^}]*\})?$/.exec(clause);
  const parts = [];
  if (first) parts.push(`${isBuiltin(path) ? first : `{ default: ${first} }`} = ${value}`);
  if (named) parts.push(`${named.replaceAll(' as ', ': ')} = ${value}`);
  return `const ${parts.join(', ')};`;
}
