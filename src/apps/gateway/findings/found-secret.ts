/** What the gateway keeps of a secret that it has found in a call. */
import { hash } from 'node:crypto';
import {
  type FindingReport,
  INSTRUCTIONS,
  OPEN_FINDINGS_MAX,
  SETTINGS,
  USER_MESSAGE,
} from '#client/secret-findings.js';
import type { Credential } from '#secrets/credentials.js';

/**
 * The most findings per call: one more than a user can have open, to show the server an overflow.
 */
export const CALL_FINDINGS_MAX = OPEN_FINDINGS_MAX + 1;
const TOOL_NAME = /^[\w.:-]{1,128}$/;

export type FoundSecret = Pick<FindingReport, 'kind' | 'digest' | 'tool' | 'hidden'>;

/**
 * Reduces a secret to its kind and digest. `source` comes from the request, so it is kept only if
 * it looks like a tool's name.
 */
export function foundSecret({ kind, value }: Credential, source = ''): FoundSecret {
  const isShown = [USER_MESSAGE, INSTRUCTIONS, SETTINGS].includes(source) || TOOL_NAME.test(source);
  return { kind, tool: isShown ? source : undefined, digest: hash('sha256', value, 'hex') };
}
