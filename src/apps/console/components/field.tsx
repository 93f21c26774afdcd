/** One field of a dialog's form. */
import type { FunctionComponent, VNode } from 'preact';
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { type Choices, QUERY_LENGTH_MAX } from './filters.js';
import { Notice } from './layout.js';

/** The text of a field, for a picker that fills it. */
export interface PickerProps {
  readonly text: string;
  readonly onChange: (text: string) => void;
}

/** A form field. */
export interface Field {
  readonly name: string;
  readonly label: string;
  readonly hint?: string;
  readonly initial?: string;
  /** A text field is required without it. */
  readonly isOptional?: boolean;
  readonly maxLength?: number;
  readonly choices?: Choices;
  /** Makes the first choice, whose value must be empty, a placeholder that cannot be submitted. */
  readonly mustChoose?: boolean;
  /** Reads the text as it is typed. An error prevents saving; either result is shown. */
  readonly check?: (text: string) => { readonly error: string } | { readonly meaning: string };
  /** The ID of a `datalist` with suggestions. */
  readonly list?: string;
  /** The height of a field that takes several lines. */
  readonly rows?: number;
  /** Shown above the text, which stays the field's value and can still be typed. */
  readonly Picker?: FunctionComponent<PickerProps>;
}

export function Input({ field }: { readonly field: Field }): VNode {
  const { name, label, hint, initial, choices, check, list, rows, Picker } = field;
  const id = useId();
  const [chosen, choose] = useState(initial ?? choices?.[0]?.[0]);
  const [text, setText] = useState(initial ?? '');
  const checked = text.trim() === '' ? undefined : check?.(text.trim());
  const error = checked && 'error' in checked ? checked.error : undefined;
  const input = useRef<HTMLInputElement & HTMLTextAreaElement>(null);
  useLayoutEffect(() => input.current?.setCustomValidity(error ?? ''), [error]);
  const described = [hint && `${id}-hint`, check && `${id}-check`].filter(Boolean).join(' ');
  const shared = { id, name, 'aria-describedby': described || undefined };
  const typed = {
    ...shared,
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
  const textField = rows ? (
    <textarea {...typed} rows={rows} spellcheck={false} />
  ) : (
    <input {...typed} {...({ list, pattern: '.*\\S.*' } as object)} />
  );
  return (
    <div class="field">
      <label for={id}>{label}</label>
      {Picker && <Picker text={text} onChange={pick} />}
      {choices ? (
        <select
          {...shared}
          required={field.mustChoose}
          value={chosen}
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
          {checked && 'meaning' in checked && <Notice tone="info" title={checked.meaning} />}
          {error && <Notice tone="danger" title={error} />}
        </div>
      )}
    </div>
  );
}
