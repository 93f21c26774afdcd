/**
 * Compares a setup's policy with that of a backup. `halo restore` keeps the setup's policy, so it
 * must say if that lacks rules which the operator may expect to get back.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { hashFile } from '#actors/audit-retention/archive-files.js';
import { ORIGIN_FILE } from '#apps/server/policy/policy-origin.js';
import { filesIn, type Manifest, POLICY } from './manifest.js';

const NAMED_MAX = 10;

/** Returns the lines that name the missing and the changed files, or none if there are none. */
export async function keptPolicyLines(
  folder: string,
  manifest: Manifest,
  policyDir: string,
): Promise<string[]> {
  // A missing directory is added whole.
  if (!existsSync(policyDir)) return [];
  const missing: string[] = [];
  const changed: string[] = [];
  for (const file of filesIn(manifest, POLICY).filter((one) => one !== ORIGIN_FILE)) {
    const path = join(policyDir, file);
    const sha256 = await hashFile(path).catch(() => undefined);
    if (sha256 === manifest.files[`${POLICY}/${file}`]) continue;
    (existsSync(path) ? changed : missing).push(file);
  }
  if (missing.length + changed.length === 0) return [];
  return [
    `The restore keeps the policy in ${policyDir}, which differs from the backup’s.`,
    ...listLine('Missing', missing),
    ...listLine('Changed', changed),
    `If you want the earlier files, copy them from ${join(folder, POLICY)}.`,
  ];
}

function listLine(label: string, files: readonly string[]): string[] {
  if (files.length === 0) return [];
  const others = files.length > NAMED_MAX ? `, and ${files.length - NAMED_MAX} more` : '';
  return [`  ${label}: ${files.slice(0, NAMED_MAX).join(', ')}${others}`];
}
