/**
 * Lists the kinds of targets that each program has, such as a Kubernetes context for `kubectl`. If
 * an older device does not report them, the server marks them as unknown.
 */
import type { LocalAction } from '../hooks/actions.js';
import { type Target, UNKNOWN, VARIABLES_MAX } from '../hooks/facts.js';

const TARGETS_BY_PROGRAM = new Map<string, readonly Target[]>([
  ...['kubectl', 'oc', 'helm', 'flux'].map((one) => [one, ['kubeContext']] as const),
  ...['aws', 'cdk', 'aws-cdk', 'sam', 'eksctl', 'terragrunt'].map(
    (one) => [one, ['awsProfile']] as const,
  ),
  ...['terraform', 'tofu'].map((one) => [one, ['awsProfile', 'terraformWorkspace']] as const),
]);
const ASSIGNMENT = /(?<![^\s;&|("'`:])([A-Z_][A-Z\d_]{0,63}) ?=(?!=)/g;

export function targetsOf(program: string): readonly Target[] {
  return TARGETS_BY_PROGRAM.get(program) ?? [];
}

/** The variables that the source seems to assign, unless the device has reported on them. */
export function unreportedVariables(actions: readonly LocalAction[], source: string): string[] {
  if (actions.some(({ variables }) => variables !== undefined)) return [];
  const all = new Set<string>();
  for (const [, name] of source.matchAll(ASSIGNMENT)) {
    if (all.size === VARIABLES_MAX - 1) return [UNKNOWN, ...all];
    all.add(`${name}=${UNKNOWN}`);
  }
  return [...all];
}

/** Marks unreported targets and variables as unknown. `halod` up to 1.2 reports neither. */
export function withUnknownTargets(actions: readonly LocalAction[], source: string): LocalAction[] {
  const variables = unreportedVariables(actions, source);
  return actions.map((action) => {
    if (action.action !== 'shell:run') return action;
    const missing = targetsOf(action.resource).filter((target) => action[target] === undefined);
    if (missing.length === 0 && variables.length === 0) return action;
    const unknown = Object.fromEntries(missing.map((target) => [target, UNKNOWN]));
    return { ...action, ...unknown, ...(variables.length > 0 && { variables }) };
  });
}
