/** What an approver decides on: the command or call first, then who wants it, then raw JSON. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { visibleJson, visibleText } from '#runtime/text/invisible.js';
import { asApiError, mutate, path } from '../../api/client.js';
import type { PendingDecision } from '../../api/types.js';
import { randomKey } from '../../clock.js';
import { Code, Facts, Json, Named, Notice } from '../../components/layout.js';
import { callerFacts } from './caller.js';

type Inputs = Pick<PendingDecision, 'context' | 'resourceAttributes' | 'arguments'>;
export type ApprovalRequest = Inputs &
  Pick<PendingDecision, 'ref' | 'principal' | 'action' | 'resource' | 'masked' | 'caller'> &
  Pick<PendingDecision, 'directory' | 'repository'>;

const isEmpty = (value: object | undefined): boolean => Object.keys(value ?? {}).length === 0;

function commandOf(action: string, { arguments: given }: Inputs): string | undefined {
  const command = given?.['command'];
  return action === 'shell:run' && typeof command === 'string' ? command : undefined;
}

/** The arguments, then the facts that add to them, each as `name: value`. */
export function linesOf(action: string, inputs: Inputs): string[] {
  const { arguments: given, context, resourceAttributes } = inputs;
  // A command's context is derived from its text and its directory, which are shown anyway.
  const isCommand = commandOf(action, inputs) !== undefined;
  const all = [resourceAttributes, isCommand ? {} : context].flatMap((one) =>
    Object.entries(one ?? {}),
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

function Call({ of, inputs }: { readonly of: ApprovalRequest; readonly inputs: Inputs }): VNode {
  const { action, resource } = of;
  const command = commandOf(action, inputs);
  const { command: _, ...others } = inputs.arguments ?? {};
  const lines = linesOf(
    action,
    command === undefined ? inputs : { ...inputs, arguments: others, context: {} },
  );
  return (
    <>
      {command === undefined ? (
        <div class="target">
          <Named>{`${action} on ${resource.id}`}</Named>
        </div>
      ) : (
        <Code label="Command" text={visibleText(command)} />
      )}
      {lines.length > 0 && <Code label="Details" text={lines.join('\n')} />}
    </>
  );
}

export function ApprovalDetails({ of }: { readonly of: ApprovalRequest }): VNode {
  const [exact, setExact] = useState<Inputs>();
  const [problem, setProblem] = useState('');
  const reveal = (): void => {
    mutate<Inputs>({ method: 'POST', url: path`/decisions/${of.ref}/reveal` }, randomKey()).then(
      ({ data }) => setExact(data),
      (error: unknown) => setProblem(asApiError(error).message),
    );
  };
  const inputs = exact ?? of;
  const { principal, caller, repository, directory } = of;
  const raw = Object.entries({
    Arguments: inputs.arguments,
    Context: inputs.context,
    'Resource attributes': inputs.resourceAttributes,
  }).filter(([, value]) => !isEmpty(value));
  return (
    <>
      <Call of={of} inputs={inputs} />
      {of.masked && exact === undefined && (
        <Notice tone="warning" title="Part of this request is hidden">
          <p>
            {problem ||
              'A hidden value can contain a command. Revealing it is saved in the audit log.'}
          </p>
          <button type="button" onClick={reveal}>
            Reveal
          </button>
        </Notice>
      )}
      <Facts
        of={{
          'Requested for': principal.id !== caller?.agent && `${principal.type} ${principal.id}`,
          ...callerFacts(caller),
          Repository: repository,
          Directory: directory,
        }}
      />
      {raw.length > 0 && (
        <details>
          <summary>Raw JSON</summary>
          <div class="stack">
            {raw.map(([label, value]) => (
              <Json key={label} label={label} value={value} />
            ))}
          </div>
        </details>
      )}
    </>
  );
}
