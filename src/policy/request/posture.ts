/**
 * `principal.posture`: the device posture behind a request. The server supplies it only if
 * `posture.yaml` exists, so that a policy which already has such an attribute keeps its meaning.
 */
import type { SchemaType, SchemaTypes } from '../analysis/schema-types.js';

export const POSTURE_FILE = 'posture.yaml';

export function declaresPosture(types: SchemaTypes, shape: SchemaType): boolean {
  return types.is(types.resolve(shape).attributes?.['posture'], 'String');
}
