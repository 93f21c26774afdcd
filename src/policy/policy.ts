/**
 * The entry point of the policy engine: opens a validated policy for evaluation. A policy is the
 * files of one policy directory, which are accepted or rejected together. Nothing in this folder
 * does I/O, so the caller reads the files.
 */

import { CedarPolicy } from './cedar-policy.js';
import { type Cedar, CedarCrash, callCedar, newCedar } from './engine/cedar.js';
import {
  type EngineEnvironment,
  NO_ENVIRONMENT,
  RestartingEngine,
  SCHEMA_NAME,
} from './engine/restarting-engine.js';
import type { SettingsFile } from './files/settings-file.js';
import type { PolicyOutcome } from './policy-types.js';
import type { Owners } from './request/owners.js';
import { SCHEMA_FILE } from './validation/cedar-source.js';
import { type CheckedPolicy, checkPolicy } from './validation/check-policy.js';
import { fileIssue, type PolicyFile, type PolicyIssue } from './validation/issue.js';

export type { Policy, PolicyCaller, PolicyOutcome } from './policy-types.js';
export type { Owners };

/** Validates and opens a policy on the calling thread. For CLI commands, which may block. */
export function acceptPolicy(
  files: readonly PolicyFile[],
  settingsFiles: readonly SettingsFile<unknown>[] = [],
): PolicyOutcome {
  return openPolicy(checkPolicy(files, settingsFiles));
}

/** Creates an engine instance, which takes about 15 ms and 10 MB. */
export function newEngine(): Cedar {
  return newCedar();
}

/**
 * Opens a validated policy with its own engine, so that it cannot crash policies opened earlier.
 * Takes about 10 ms at any size, because the engine parses policies on demand.
 */
export function openPolicy(
  checked: CheckedPolicy,
  engine?: Cedar,
  environment: EngineEnvironment = NO_ENVIRONMENT,
): PolicyOutcome {
  const { digest, issues, ready } = checked;
  if (ready === undefined) return { policy: undefined, digest, issues };
  const { schema } = ready;
  const cedar = engine ?? newEngine();
  const rejected = (issue: PolicyIssue): PolicyOutcome => {
    return { policy: undefined, digest, issues: [issue, ...issues] };
  };
  try {
    const result = callCedar(
      () => ({ file: SCHEMA_FILE, line: 1, column: 1 }),
      () => cedar.preparseSchema(SCHEMA_NAME, schema),
    );
    if (result.type === 'failure') {
      return rejected(fileIssue(SCHEMA_FILE, result.errors[0]?.message ?? 'it cannot be read'));
    }
  } catch (error) {
    if (error instanceof CedarCrash) return rejected(error.issue);
    throw error;
  }
  const restarting = new RestartingEngine(cedar, ready, environment);
  return { policy: new CedarPolicy(digest, restarting, ready, environment.clock), digest, issues };
}
