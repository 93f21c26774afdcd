/**
 * Autocompletion for filters on the name of a user, agent, team, model or device. The API matches
 * only whole names, so the console looks up the names that contain the typed text, and suggests
 * them. If the text finds no rows and is part of exactly one name, that name is used instead.
 */

import type { VNode } from 'preact';
import { useLocation } from 'preact-iso/router';
import type { ApiRequest } from '#client/api/operations.js';
import { api, type Query } from '../api/client.js';
import { type Resource, useResource } from '../api/resource.js';
import { useSession } from '../api/session.js';
import { changedUrl, SUGGESTIONS_MAX, TextFilter } from './filters.js';
import { includesText } from './list.js';
import { type Listed, usePage } from './table.js';

/** Further names to suggest, by parameter. The search API knows only the names that are set up. */
export type KnownNames = Readonly<Record<string, readonly (string | undefined)[]>>;
/** The names that contain a filter's text, by parameter. */
export type Matches = Readonly<Record<string, readonly string[]>>;

/** Parameters that are also kinds of search results. */
const SEARCHED = ['user', 'agent', 'team', 'model', 'device'];

/** The names that contain the text of this parameter. */
export function useNames(name: string, text: string | undefined, known: KnownNames = {}): string[] {
  const maySearch = useSession().may('viewer') && SEARCHED.includes(name) && !!text?.trim();
  const url = api('GET /api/v1/search', {
    query: { q: text ?? '', kind: name, limit: SUGGESTIONS_MAX },
  });
  const found = useResource(maySearch ? url : undefined, 0).data?.items ?? [];
  const seen = (known[name] ?? []).flatMap((one) =>
    one && includesText(one, text ?? '') ? one : [],
  );
  return [...new Set([...found.map((one) => one.name), ...seen])];
}

interface NameFilterProps {
  readonly name: string;
  readonly label: string;
  readonly known?: KnownNames;
}

export function NameFilter({ name, label, known }: NameFilterProps): VNode {
  const suggestions = useNames(name, useLocation().query[name], known);
  return <TextFilter name={name} label={label} placeholder="Any" suggestions={suggestions} />;
}

/**
 * Polls the page that the typed filter selects. If that page is empty and the text is part of
 * exactly one name, returns the page for that name instead. `names` are the parameters to complete,
 * and must not change between renders.
 */
export function useCompletedPage<Row, Filter extends Query>(
  requestOf: ((filter: Filter) => ApiRequest<Listed<Row>>) | undefined,
  filter: Filter,
  names: readonly string[],
  known?: KnownNames,
): { page: Resource<Listed<Row>>; filter: Filter; matches: Matches } {
  const typed = usePage(requestOf?.(filter));
  const { query } = useLocation();
  const isEmpty = typed.data?.items.length === 0;
  const matches = Object.fromEntries(
    names
      .map((name) => [name, useNames(name, query[name], known)] as const)
      .filter(
        ([name, all]) => isEmpty && query[name] && all.length > 0 && !all.includes(query[name]),
      ),
  );
  const sole = Object.entries(matches).flatMap(([name, all]) =>
    all.length === 1 ? [[name, all[0]]] : [],
  );
  const whole: Filter = { ...filter, ...Object.fromEntries(sole) };
  const completed = usePage(sole.length > 0 ? requestOf?.(whole) : undefined);
  return { page: sole.length > 0 ? completed : typed, filter: whole, matches };
}

/** Shows the name that the typed text was completed to, or offers the names that match it. */
export function Completions({ matches }: { readonly matches: Matches }): VNode {
  const { query } = useLocation();
  return (
    <div role="status">
      {Object.entries(matches).map(([name, all]) => (
        <p key={name} class="completions row">
          {all.length === 1 ? 'Showing the only' : 'Choose the'} {name} that matches “{query[name]}
          ”:
          {all.slice(0, SUGGESTIONS_MAX).map((one) => (
            <a key={one} class="button" href={changedUrl({ [name]: one })}>
              {one}
            </a>
          ))}
        </p>
      ))}
    </div>
  );
}
