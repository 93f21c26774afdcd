/**
 * Collects the facts that tell a policy where a command is aimed, and whether it can change
 * anything there:
 * - `targets`: clusters, cloud profiles and stages, such as `prod`;
 * - `destinations`: hosts and applications;
 * - `readOnly`: the command changes nothing at its target;
 * - `inspects`: what it sends to its destination only reads.
 */
import { type Facts, withoutDefaults } from '../hooks/facts.js';
import { destinationsOf } from './destinations.js';
import type { VariableLookup } from './hosts.js';
import { onlyInspects } from './inspects.js';
import { type Selection, targetNames } from './names.js';
import { ownArguments } from './options.js';
import { targetsOf } from './programs.js';
import { isReadOnly } from './read-only.js';
import { scriptOf } from './scripts.js';
import { type Invocation, invocationOf, type Source, toolOf } from './tools.js';

export interface SimpleCommand extends Invocation {
  /** The program as it was written. */
  readonly path: string;
  readonly dryRun: boolean;
  /** Returns its here-documents. */
  readonly inputs: () => string[];
}

/** Returns those facts. For a command without `targets`, the server derives `readOnly`. */
export function reachOf(
  command: SimpleCommand,
  selection: Selection,
  variable: VariableLookup,
): Facts {
  const { program, args, path, dryRun, inputs } = command;
  const invocation = invocationOf(program, args);
  const targets = targetNames(invocation, selection);
  const selected = targets?.length ? selectedAmong(targets, program, invocation, selection) : [];
  const { variables } = selection;
  const destinations = destinationsOf(invocation, { path, variables, variable, selected });
  if (targets === undefined && destinations.length === 0) return {};
  const readOnly = isReadOnly(invocation, dryRun);
  const inspects = !readOnly && onlyInspects(invocation, inputs().join('\n'));
  return { ...(targets && { targets, readOnly }), ...withoutDefaults({ destinations, inspects }) };
}

/**
 * Returns the targets that the device selects, as `KIND=NAME`. `targets` mixes them with operands,
 * which the audit log must not keep.
 */
function selectedAmong(
  targets: readonly string[],
  writtenProgram: string,
  { program, args }: Invocation,
  selection: Selection,
): string[] {
  const ofScript = (): Source[] =>
    scriptOf({ program, args }).purpose === 'deployment'
      ? ['awsProfile', 'kubeContext', 'gcloudProject']
      : ['awsProfile'];
  const omitted: Source[] = ['namespace', ...targetsOf(writtenProgram)];
  return (toolOf(program)?.sources ?? ofScript())
    .filter((source) => !omitted.includes(source))
    .flatMap((source) =>
      selection
        .selected(source, { program, args: ownArguments(args) })
        .filter((name) => targets.includes(name))
        .map((name) => `${source}=${name}`),
    );
}
