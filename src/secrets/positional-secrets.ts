/** Finds the passwords that only their position reveals, as in `mysql -p…` and `.pgpass`. */
import { matchAt } from './context.js';
import type { LocatedCredential } from './credential.js';
import { originOf } from './secret-values.js';
import { POSITION_SIGN, POSITIONAL_SHAPES } from './shapes.js';
import { ValueReader } from './written-values.js';

const SIGN = new RegExp(`(?:${POSITION_SIGN})(?=\\S{8})`, 'g');
const SHAPES = POSITIONAL_SHAPES.map(({ kind, before }) => {
  return { kind, pattern: new RegExp(`(?<=${before})`, 'y') };
});

export function positionalSecretsIn(text: string): LocatedCredential[] {
  const found: LocatedCredential[] = [];
  const values = new ValueReader(text);
  SIGN.lastIndex = 0;
  while (SIGN.test(text)) {
    const at = SIGN.lastIndex;
    const shape = SHAPES.find(({ pattern }) => matchAt(text, at, pattern) !== null);
    const written = shape && values.read(at);
    if (shape === undefined || written === undefined) continue;
    SIGN.lastIndex = Math.max(at, written.end);
    const origin = originOf(written.value);
    if (origin === undefined) continue;
    const needsContext = origin === 'random';
    const { value, start, end } = written;
    found.push({ kind: shape.kind, value, start, end, needsContext, needsContentGuard: true });
  }
  return found;
}
