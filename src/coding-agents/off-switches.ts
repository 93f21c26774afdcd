/**
 * The ways in which a user can turn off an agent's hook. Each agent lists its own, which
 * `halod status` looks for and the manual describes.
 */
import { type Finding, problem } from './finding.js';

export interface OffSwitch {
  /** Status cannot see an `option`, which is on the agent's command line. */
  readonly kind: 'variable' | 'setting' | 'option';
  readonly name: string;
  /** Set for a variable that does not affect a hook in the machine's managed settings. */
  readonly sparesManaged?: true;
}

export function namesOf(switches: readonly OffSwitch[], kind: OffSwitch['kind']): string[] {
  return switches.filter((one) => one.kind === kind).map(({ name }) => name);
}

/** Returns the names of the off switches that are set in `variables`. */
export function activeVariables(
  switches: readonly OffSwitch[],
  variables: Readonly<Record<string, unknown>>,
  isManaged: boolean,
): string[] {
  const applying = switches.filter(({ sparesManaged }) => !(isManaged && sparesManaged));
  return namesOf(applying, 'variable').filter((name) =>
    /^(?:1|true|yes|on)$/i.test(String(variables[name]).trim()),
  );
}

export function variableProblem(name: string): Finding {
  const fix = `Run \`unset ${name}\`, and remove it from your shell’s profile.`;
  return problem(`The variable ${name} turns off the hook.`, fix);
}
