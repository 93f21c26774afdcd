/** The form fields of dialogs: `Field` describes one, and `Input` renders and validates it. */

import type { FunctionComponent, VNode } from 'preact';
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { type Choices, QUERY_LENGTH_MAX } from './filters.js';
import { Notice } from './layout.js';

/** The text of a field, for a picker that fills it. */
export interface PickerProps {
  readonly text: string;
  readonly onChange: (text: string) => void;
}

export type Values = Readonly<Record<string, string>>;

/** A text input, a text area if it has `rows`, or a drop-down list if it has `choices`. */
export interface Field {
  readonly name: string;
  readonly label: string;
  readonly hint?: string;
  readonly initial?: string;
  /** Lets a text field stay empty. */
  readonly isOptional?: boolean;
  readonly maxLength?: number;
  /** The options, or a function that derives them from the form. With none, the field is hidden. */
  readonly choices?: Choices | ((values: Values) => Choices);
  /** Derives the text from the other fields, until the user types another one. */
  readonly propose?: (values: Values) => string | undefined;
  /** Stays in sight, next to the dialog's buttons. */
  readonly isPinned?: boolean;
  /** Makes the first choice, whose value must be empty, a placeholder that cannot be submitted. */
  readonly mustChoose?: boolean;
  /** Reads the text as it is typed. An error prevents saving; either result is shown. */
  readonly check?: (text: string) => { readonly error: string } | { readonly meaning: string };
  /** The ID of a `datalist` with suggestions. */
  readonly list?: string;
  /** The height of a field that takes several lines. */
  readonly rows?: number;
  /** A helper above the input that fills it in. The user can still type the value. */
  readonly Picker?: FunctionComponent<PickerProps>;
}

interface InputProps {
  readonly field: Field;
  /** The whole form's current values. */
  readonly values?: Values;
}

/**
 * Renders one field with its label, hint and validation. A text field is uncontrolled: the form
 * reads its value from the DOM, and `text` only mirrors that for `check`, `propose` and the picker.
 */
export function Input({ field, values = {} }: InputProps): VNode | null {
  const { name, label, hint, initial, check, list, rows, Picker } = field;
  const choices = typeof field.choices === 'function' ? field.choices(values) : field.choices;
  const id = useId();
  const [chosen, choose] = useState(initial ?? choices?.[0]?.[0]);
  const [text, setText] = useState(initial ?? '');
  const checked = text.trim() === '' ? undefined : check?.(text.trim());
  const error = checked && 'error' in checked ? checked.error : undefined;
  const input = useRef<HTMLInputElement & HTMLTextAreaElement>(null);
  useLayoutEffect(() => input.current?.setCustomValidity(error ?? ''), [error]);
  const described = [hint && `${id}-hint`, check && `${id}-check`].filter(Boolean).join(' ');
  const controlProps = { id, name, 'aria-describedby': described || undefined };
  const textProps = {
    ...controlProps,
    ref: input,
    'aria-invalid': error !== undefined,
    onInput: () => setText(input.current?.value ?? ''),
    required: !field.isOptional,
    autocomplete: 'off',
    autocapitalize: 'off',
    maxLength: field.maxLength ?? QUERY_LENGTH_MAX,
    defaultValue: initial,
  } as const;
  const pick = (picked: string): void => {
    if (input.current === null) return;
    input.current.value = picked;
    // The form learns of the change as it would of typing.
    input.current.dispatchEvent(new Event('input', { bubbles: true }));
  };
  // Follow a changed proposal only while the text is still the previous proposal.
  const proposal = field.propose?.(values);
  const lastProposal = useRef(proposal);
  useLayoutEffect(() => {
    if (proposal !== undefined && text === lastProposal.current) pick(proposal);
    lastProposal.current = proposal;
  }, [proposal]);
  if (choices?.length === 0) return null;
  const textField = rows ? (
    <textarea {...textProps} rows={rows} spellcheck={false} />
  ) : (
    <input {...textProps} {...({ list, pattern: '.*\\S.*' } as object)} />
  );
  return (
    <div class="field">
      <label for={id}>{label}</label>
      {Picker && <Picker text={text} onChange={pick} />}
      {choices ? (
        <select
          {...controlProps}
          required={field.mustChoose}
          value={choices.some(([one]) => one === chosen) ? chosen : choices[0]?.[0]}
          onInput={(event) => choose(event.currentTarget.value)}
        >
          {choices.map(([value, text]) => (
            <option key={value} value={value}>
              {text}
            </option>
          ))}
        </select>
      ) : (
        textField
      )}
      {hint && (
        <span id={`${id}-hint`} class="muted small">
          {hint}
        </span>
      )}
      {check && (
        <div id={`${id}-check`} aria-live="polite">
          {checked && 'meaning' in checked && <span class="small">{checked.meaning}</span>}
          {error && <Notice tone="danger" title={error} />}
        </div>
      )}
    </div>
  );
}
