/** What the gateway keeps of a secret that it has found in a call. */
import { type FindingReport, OPEN_FINDINGS_MAX } from '#client/secret-findings.js';
import type { Credential } from '#secrets/credentials.js';
import { digestOf } from '#secrets/fingerprints.js';
import { placeOf } from './tool-place.js';
import { type Input, isToolResult } from './turns.js';

/**
 * The most findings per call: one more than a user can have open, to show the server an overflow.
 */
export const CALL_FINDINGS_MAX = OPEN_FINDINGS_MAX + 1;
const TOOL_NAME = /^[\w.:-]{1,128}$/;

export type FoundSecret = Pick<FindingReport, 'kind' | 'digest' | 'tool' | 'place' | 'hidden'>;

/**
 * Reduces a secret to its kind and digest. A tool's name comes from the request, so it is kept only
 * if it looks like one.
 */
export function foundSecret({ kind, value }: Credential, input: Input): FoundSecret {
  const { source = '', call } = input;
  const tool = !isToolResult(input) || TOOL_NAME.test(source) ? source : undefined;
  const place = call && placeOf(call);
  // A part of a string keeps the whole string in memory, so these are copied.
  return structuredClone({ kind, tool, place, digest: digestOf(value) });
}
