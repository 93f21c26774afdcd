/**
 * Formats what an approver must see of a call that waits for approval: its arguments and context.
 * The console and `halo approvals` share it.
 */
import { visibleJson } from '#runtime/text/invisible.js';

const TARGETS = ['kubeContext', 'awsProfile', 'terraformWorkspace', 'targets', 'destinations'];

type Fields = Readonly<Record<string, unknown>>;

export interface Inputs {
  readonly context: Fields;
  readonly resourceAttributes: Fields;
  readonly arguments?: Fields | undefined;
}

export function commandOf(action: string, { arguments: given }: Inputs): string | undefined {
  const command = given?.['command'];
  return action === 'shell:run' && typeof command === 'string' ? command : undefined;
}

/** The arguments, then the facts that add to them, each as `name: value`. */
export function linesOf(action: string, inputs: Inputs): string[] {
  const { arguments: given, context, resourceAttributes } = inputs;
  // Apart from its targets, a command's context follows from its text and its directory.
  const isCommand = commandOf(action, inputs) !== undefined;
  const targets = Object.entries(context ?? {}).filter(([name]) => TARGETS.includes(name));
  const all = [resourceAttributes, isCommand ? Object.fromEntries(targets) : context].flatMap(
    (one) => Object.entries(one ?? {}),
  );
  // `context.arguments` only repeats some of a tool call's arguments.
  const facts = all.filter(([name]) => !given || name !== 'arguments');
  return [...Object.entries(given ?? {}), ...facts].map(
    ([name, value]) => `${unquoted(name)}: ${unquoted(value)}`,
  );
}

function unquoted(value: unknown): string {
  return visibleJson(value).replace(/^"(.*)"$/, '$1');
}
