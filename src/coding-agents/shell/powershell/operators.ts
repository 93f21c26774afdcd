/**
 * Evaluates the PowerShell operators with which commands build their paths and arguments. The
 * result of any other operator is unknown.
 */

import { known } from '../variables.js';
import { requireFewArguments } from '../words.js';
import { replaced } from './contents.js';
import { asItems, concat, either, joinedBy, opaque, type Value } from './values.js';

export function applied(
  operator: string,
  left: readonly Value[],
  right: readonly Value[],
): readonly Value[] {
  const [first] = left;
  switch (operator) {
    case '+':
      requireFewArguments(left.length + right.length);
      if (first === undefined) return asItems(right);
      return left.length > 1 || first.isItem
        ? [...left, ...right]
        : [concat([first, joinedBy(' ', right)])];
    case '-join':
      return [joinedBy(right[0]?.value ?? '', left)];
    case '-f': {
      if (first === undefined || first.computed) return [opaque()];
      const parts = first.value.split(/\{(\d+)(?:[^\d{}][^{}]*)?\}/);
      return [
        concat(parts.map((one, at) => (at % 2 ? (right[Number(one)] ?? opaque()) : known(one)))),
      ];
    }
    case '-replace':
    case '-creplace':
    case '-ireplace':
      return [replaced(left, right, false)];
    case '?':
      return right;
    case ':':
    case '??':
      return [either([...left, ...right])];
    default:
      return [opaque()];
  }
}
