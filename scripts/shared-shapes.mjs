/**
 * Makes object literals that begin with a spread share their hidden class. Node 20 gives the result
 * of `{ ...call, cost }` a new one every time, which makes the literal ten times as slow, defeats
 * the inline caches of all code that reads it, and leaves garbage in the old generation.
 * `{ ...null, ...call, cost }` has the same value, and takes V8's ordinary path.
 */
import { parse } from 'acorn';
import { simple } from 'acorn-walk';

/** Every line keeps its number. */
export function withSharedShapes(moduleText) {
  const starts = [];
  simple(parse(moduleText, { ecmaVersion: 'latest', sourceType: 'module' }), {
    ObjectExpression({ properties: [first, second] }) {
      if (first?.type === 'SpreadElement' && second !== undefined) starts.push(first.start);
    },
  });
  starts.sort((one, other) => one - other);
  return [0, ...starts].map((start, at) => moduleText.slice(start, starts[at])).join('...null, ');
}
