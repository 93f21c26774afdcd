/** Filters live in the URL's query, so every filtered view can be shared. */
import type { VNode } from 'preact';
import { useEffect, useId, useRef, useState } from 'preact/hooks';
import { useLocation } from 'preact-iso/router';
import { type Query, withQuery } from '../api/client.js';
import { after } from '../clock.js';

export const QUERY_LENGTH_MAX = 256;
export const SUGGESTIONS_MAX = 10;
const TYPING_PAUSE_MS = 250;

export type Choices = readonly (readonly [value: string, label: string])[];

/** Debounces text while the user types. */
export function useDebounced(text: string): string {
  const [debounced, setDebounced] = useState(text);
  useEffect(() => after(TYPING_PAUSE_MS, () => setDebounced(text)), [text]);
  return debounced;
}

/** The current URL with changed parameters. Any change other than paging resets all cursors. */
export function changedUrl(changes: Query): string {
  const current = [...new URLSearchParams(location.search)];
  const isPaging = Object.keys(changes).every((name) => name.endsWith('cursor'));
  const kept = current.filter(([name]) => isPaging || !name.endsWith('cursor'));
  return withQuery(location.pathname, { ...Object.fromEntries(kept), ...changes });
}

interface FilterProps {
  /** The query parameter. */
  readonly name: string;
  readonly label: string;
  readonly placeholder?: string;
  readonly type?: 'search' | 'date' | 'datetime-local';
  /** Names that the browser offers while the user types. */
  readonly suggestions?: readonly string[] | undefined;
}

export function TextFilter(props: FilterProps): VNode {
  const { name, label, placeholder, type = 'search', suggestions } = props;
  const listId = useId();
  const { query, route } = useLocation();
  const applied = query[name] ?? '';
  const [text, setText] = useState(applied);
  const cancel = useRef<() => void>(undefined);
  useEffect(() => setText((typed) => (typed.trim() === applied ? typed : applied)), [applied]);
  useEffect(() => () => cancel.current?.(), []);
  const change = (typed: string): void => {
    setText(typed);
    cancel.current?.();
    cancel.current = after(TYPING_PAUSE_MS, () =>
      route(changedUrl({ [name]: typed.trim() }), true),
    );
  };
  return (
    <label class={`field ${type}-field`}>
      <span>{label}</span>
      <input
        type={type as 'search'}
        value={text}
        placeholder={placeholder}
        maxLength={QUERY_LENGTH_MAX}
        list={suggestions && listId}
        autocomplete="off"
        onInput={(event) => change(event.currentTarget.value)}
      />
      {suggestions && (
        <datalist id={listId}>
          {[...new Set(suggestions)].slice(0, SUGGESTIONS_MAX).map((one) => (
            <option key={one} value={one} />
          ))}
        </datalist>
      )}
    </label>
  );
}

/** A filter with fixed choices. The choice with the empty value is the default. */
export function SelectFilter(props: FilterProps & { readonly choices: Choices }): VNode {
  const { query, route } = useLocation();
  const { name, label, choices } = props;
  const value = query[name] ?? '';
  const isListed = choices.some(([one]) => one === value);
  return (
    <div class="field">
      <label for={`filter-${name}`}>{label}</label>
      <select
        id={`filter-${name}`}
        value={value}
        onChange={(event) => route(changedUrl({ [name]: event.currentTarget.value }), true)}
      >
        {[...choices, ...(isListed ? [] : [[value, value]])].map(([one, text]) => (
          <option key={one} value={one}>
            {text}
          </option>
        ))}
      </select>
    </div>
  );
}

/** A filter that a link has set, and that has no field. Selecting it applies `changes`. */
export function ChosenFilter({
  text,
  changes,
}: {
  readonly text: string;
  readonly changes: Query;
}): VNode {
  return (
    <a class="button chosen" href={changedUrl(changes)}>
      {text} ×<span class="unseen"> (remove this filter)</span>
    </a>
  );
}

/** A few choices as a row of links. */
export function Tabs({ name, label, choices }: FilterProps & { readonly choices: Choices }): VNode {
  const current = useLocation().query[name] ?? '';
  return (
    <nav class="tabs" aria-label={label}>
      {choices.map(([value, text]) => (
        <a key={value} href={changedUrl({ [name]: value })} aria-current={value === current}>
          {text}
        </a>
      ))}
    </nav>
  );
}
