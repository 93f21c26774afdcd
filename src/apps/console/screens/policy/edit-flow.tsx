/** The one flow of every change to the policy's files: a form, a preview, and a reason. */

import type { VNode } from 'preact';
import { api } from '../../api/client.js';
import type { EditPreview, RequestedEdit } from '../../api/types.js';
import { type Action, type Field, REASON, start, type Values } from '../../components/action.js';
import { Code, Notice } from '../../components/layout.js';
import { visible } from '../../text/format.js';
import { FileDiff } from './file-diff.js';

export type Edit = Action<EditPreview>;

interface EditForm extends Pick<Action, 'title' | 'target' | 'effect' | 'resolve'> {
  readonly fields?: readonly Field[];
  /** The API's `change`. `changed` has only the values that differ from the initial ones. */
  readonly change: (values: Values, changed: Values) => object;
}

/** `typed` fills the form again when the user goes back. */
export function edit(form: EditForm, typed: Values = {}): Edit {
  const { fields = [] } = form;
  const changeOf = (values: Values): object => {
    const changed = fields.filter(({ name, initial = '' }) => values[name] !== initial);
    return form.change(
      values,
      Object.fromEntries(changed.map(({ name }) => [name, values[name] ?? ''])),
    );
  };
  return {
    ...form,
    verb: 'Preview',
    fields: fields.map((field) => {
      const initial = typed[field.name];
      return initial === undefined ? field : { ...field, initial };
    }),
    request: (values) => ({
      ...api('POST /api/v1/policy/edits/preview', { body: { change: changeOf(values) } }),
      isSlow: true,
    }),
    done: '',
    next: (preview, values) =>
      start({
        ...confirmation(preview, changeOf(values)),
        title: form.title,
        back: () => start(edit(form, values)),
      }),
  };
}

function confirmation(preview: EditPreview, change: object): Omit<Action<RequestedEdit>, 'title'> {
  const { method, errors, digest, summary } = preview;
  const isReadOnly = method === 'manual' || errors.length > 0;
  return {
    verb: method === 'write' ? 'Apply' : 'Open pull request',
    subject: <Effects {...preview} />,
    preview: () => (
      <>
        <FileDiff {...preview} />
        {errors.length === 0 && <Method {...preview} />}
      </>
    ),
    isReadOnly,
    fields: isReadOnly ? [] : [REASON],
    request: ({ reason = '' }) => ({
      ...api('POST /api/v1/policy/edits', { body: { change, digest, reason } }),
      isSlow: true,
    }),
    done: summary,
    headline: (requested) => <Outcome {...requested} />,
  };
}

function Sentences({ of }: { readonly of: readonly string[] }): VNode {
  return (
    <ul class="sentences">
      {of.map((text) => (
        <li key={text}>{visible(text)}</li>
      ))}
    </ul>
  );
}

function Method({ method, file, whyManual, text, diff }: EditPreview): VNode {
  if (method === 'write') return <p class="muted">Halos writes {file} and loads it.</p>;
  if (method === 'pull-request') {
    return (
      <p class="muted">Halos opens a pull request. It applies once it is merged and deployed.</p>
    );
  }
  return (
    <>
      <Notice tone="info" title={`Make this change in ${file} yourself`}>
        Halos cannot apply it, because {whyManual}.
      </Notice>
      <details>
        <summary>The diff and the new file, to copy</summary>
        <div class="stack">
          <Code label={`${file}.diff`} text={diff} />
          <Code label={file} text={text} />
        </div>
      </details>
    </>
  );
}

/** What stands in the way or is probably a mistake comes first, and then who is affected. */
function Effects(preview: EditPreview): VNode {
  const { errors, consequences, summary, denials = [], warnings = [] } = preview;
  const others = consequences.filter((one) => !denials.includes(one) && !warnings.includes(one));
  const notices = [
    ['danger', 'This change cannot be made', errors],
    ['danger', 'This change will deny calls', denials],
    ['warning', 'Check this before you continue', warnings],
  ] as const;
  return (
    <>
      <div role="alert" class="stack tight">
        {notices.map(
          ([tone, title, sentences]) =>
            sentences.length > 0 && (
              <Notice key={title} tone={tone} title={title}>
                <Sentences of={sentences} />
              </Notice>
            ),
        )}
      </div>
      <strong>{summary}</strong>
      {others.length > 0 && <Sentences of={others} />}
    </>
  );
}

function Outcome({ inEffect, state, file, summary }: RequestedEdit): VNode {
  if (inEffect)
    return (
      <Notice tone="ok" title="The change is in effect">
        {visible(summary)}
      </Notice>
    );
  if (state === 'pending') {
    return (
      <Notice tone="info" title="Halos is opening a pull request">
        This screen links to it until it is deployed or closed.
      </Notice>
    );
  }
  return (
    <Notice tone="warning" title={`${file} is saved, but not in effect yet`}>
      The Policy screen shows any error that keeps it from loading.
    </Notice>
  );
}
