/** The Ctrl-K palette: screens, and records by a part of their name or the start of their ID. */
import type { VNode } from 'preact';
import { useEffect, useLayoutEffect, useState } from 'preact/hooks';
import { useLocation } from 'preact-iso/router';
import { api } from '../api/client.js';
import { useResource } from '../api/resource.js';
import { useSession } from '../api/session.js';
import type { SearchResult } from '../api/types.js';
import { closeDialog, Dialog, openDialog } from '../components/dialog.js';
import { QUERY_LENGTH_MAX, useDebounced } from '../components/filters.js';
import { Icon, type IconName } from '../components/icon.js';
import { type Feature, homeOf, useFeatures } from '../feature.js';
import { counted, sentenceCase } from '../text/format.js';

interface Option {
  readonly href: string;
  readonly icon: IconName;
  readonly name: string;
  readonly note: string;
}

function optionsOf(
  features: readonly Feature[],
  text: string,
  found: readonly SearchResult[],
): Option[] {
  const screens = features
    .flatMap((feature) => {
      const { label, icon, tabs = {} } = feature;
      const all = [[label, homeOf(feature)] as const, ...Object.entries(tabs).slice(1)];
      return all.map(([name, href]) => ({ href, icon, name, note: 'Screen' }));
    })
    .filter(({ name }) => name.toLowerCase().includes(text.toLowerCase()));
  const records = found.flatMap((result) =>
    features.flatMap(({ results, icon }) => {
      const href = results?.[result.kind]?.(result.id, result.name);
      const note = `${sentenceCase(result.kind)} · ${result.state.replaceAll('_', ' ')}`;
      return href === undefined ? [] : { href, icon, name: result.name, note };
    }),
  );
  return [...screens, ...records];
}

function Palette(): VNode {
  const { route } = useLocation();
  const { may } = useSession();
  const [typed, setTyped] = useState('');
  const [selected, select] = useState(0);
  const text = typed.trim();
  const q = useDebounced(text);
  const url = q !== '' && may('viewer') ? api('GET /api/v1/search', { query: { q } }) : undefined;
  const { data, error } = useResource(url, 0);
  const features = useFeatures().filter(({ needs }) => needs === undefined || may('viewer'));
  const options = optionsOf(features, text, (q === text && data?.items) || []);
  useLayoutEffect(
    () => document.querySelector(`#result-${selected}`)?.scrollIntoView({ block: 'nearest' }),
    [selected],
  );
  const onKeyDown = (event: KeyboardEvent): void => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    const option = options[selected];
    if (option === undefined || (step === undefined && event.key !== 'Enter')) return;
    event.preventDefault();
    if (step !== undefined) select((selected + step + options.length) % options.length);
    else {
      closeDialog();
      route(option.href);
    }
  };
  const isSearching = q !== text || (url !== undefined && !data);
  const summary =
    counted(options.length, 'result') + (data?.next ? '; keep typing to see others' : '');
  return (
    <Dialog title="Search">
      <div class="dialog-body">
        <input
          role="combobox"
          aria-label="Search"
          aria-expanded={options.length > 0}
          aria-controls="results"
          aria-activedescendant={options[selected] && `result-${selected}`}
          placeholder="People, teams, API keys, devices, budgets or IDs"
          maxLength={QUERY_LENGTH_MAX}
          onInput={(event) => {
            setTyped(event.currentTarget.value);
            select(0);
          }}
          onKeyDown={onKeyDown}
        />
        <div
          id="results"
          class="results"
          role="listbox"
          aria-label="Results"
          hidden={options.length === 0}
        >
          {options.map((option, at) => (
            <Result key={option.href} option={option} at={at} isSelected={at === selected} />
          ))}
        </div>
        <p class="muted small" role="status">
          {error?.message ?? (isSearching ? 'Searching…' : summary)}
        </p>
      </div>
    </Dialog>
  );
}

function Result({
  option,
  at,
  isSelected,
}: {
  readonly option: Option;
  readonly at: number;
  readonly isSelected: boolean;
}): VNode {
  return (
    <a
      id={`result-${at}`}
      role="option"
      aria-selected={isSelected}
      href={option.href}
      onClick={closeDialog}
    >
      <Icon name={option.icon} />
      <span>{option.name}</span>
      <span class="muted small">{option.note}</span>
    </a>
  );
}

/** Opens the palette, but never in place of another dialog, which may be showing a secret. */
function openPalette(): void {
  if (openDialog.value === undefined) openDialog.set(<Palette />);
}

/** Opens the palette, also on Ctrl-K and Cmd-K. */
export function SearchButton(): VNode {
  useEffect(() => {
    const onKeyDown = (event: KeyboardEvent): void => {
      if (!(event.ctrlKey || event.metaKey) || event.key.toLowerCase() !== 'k') return;
      event.preventDefault();
      openPalette();
    };
    addEventListener('keydown', onKeyDown);
    return () => removeEventListener('keydown', onKeyDown);
  }, []);
  return (
    <button type="button" class="search" aria-keyshortcuts="Control+K Meta+K" onClick={openPalette}>
      <Icon name="search" />
      Search
      <kbd>{navigator.userAgent.includes('Mac') ? '⌘ K' : 'Ctrl K'}</kbd>
    </button>
  );
}
