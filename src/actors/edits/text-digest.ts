/** Identifies a version of a policy file. HTTP threads use it, and do not load the YAML editor. */
import { hash } from 'node:crypto';

export function textDigest(text: string): string {
  return hash('sha256', text);
}
