/** A form field for a list of users, with a search box that suggests the users whom Halos knows. */

import type { VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { Field, PickerProps } from '../../components/field.js';
import { QUERY_LENGTH_MAX, useDebounced } from '../../components/filters.js';
import { linesField } from '../../components/list-field.js';
import { useNames } from '../../components/names.js';
import { pastedNames } from './pasted-names.js';

const NOT_ADDED = 'Choose a person below, or press Enter to add this name.';

/** Finds users whom Halos knows, and adds each as a line. */
function PeoplePicker({ text, onChange }: PickerProps): VNode {
  const [part, setPart] = useState('');
  const input = useRef<HTMLInputElement>(null);
  const chosen = pastedNames(text);
  const searched = useDebounced(part);
  const found = useNames('user', searched).filter((user) => !chosen.includes(user));
  const offered = searched === part ? found : [];
  const add = (user: string): void => {
    onChange(`${text.trim()}\n${user}`.trim());
    setPart('');
    input.current?.focus();
  };
  const moveOnArrow = (event: KeyboardEvent): void => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    const field = input.current;
    if (step === undefined || field === null) return;
    event.preventDefault();
    const stops = [
      field,
      ...(field.parentElement?.querySelectorAll<HTMLElement>('.suggestions button') ?? []),
    ];
    stops.at((stops.indexOf(event.target as HTMLElement) + step) % stops.length)?.focus();
  };
  const addOnEnter = (event: KeyboardEvent): void => {
    moveOnArrow(event);
    if (event.key !== 'Enter') return;
    // Enter would otherwise submit the form.
    event.preventDefault();
    // Add the typed text, not a suggestion: ann@example.com would also find joann@example.com.
    if (part.trim() !== '') add(part.trim());
  };
  // The search box has one line, so a pasted list of names goes straight into the text below it.
  const addPasted = (event: ClipboardEvent): void => {
    const names = pastedNames(event.clipboardData?.getData('text'));
    if (names.length < 2) return;
    event.preventDefault();
    add(names.join('\n'));
  };
  // A name that was typed but not added would be lost without notice.
  useLayoutEffect(() => input.current?.setCustomValidity(part.trim() && NOT_ADDED), [part]);
  return (
    <>
      <input
        type="search"
        aria-label="Find a user"
        placeholder="Find a user"
        autocomplete="off"
        maxLength={QUERY_LENGTH_MAX}
        value={part}
        onInput={(event) => setPart(event.currentTarget.value)}
        onKeyDown={addOnEnter}
        onPaste={addPasted}
        ref={input}
      />
      {offered.length > 0 && (
        <div class="row suggestions">
          {offered.map((user) => (
            <button key={user} type="button" onClick={() => add(user)} onKeyDown={moveOnArrow}>
              <span>+ {user}</span>
            </button>
          ))}
        </div>
      )}
    </>
  );
}

export function peopleField(
  name: string,
  label: string,
  hint: string,
  initial?: readonly string[],
): Field {
  return { ...linesField(name, label, hint, initial), rows: 3, Picker: PeoplePicker };
}
