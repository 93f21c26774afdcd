/**
 * Checkboxes that fill a form's list of allowed models. The models that gateways serve are grouped
 * into families, such as `claude-sonnet`, and checking one adds the patterns that cover it.
 */

import type { VNode } from 'preact';
import { useMemo } from 'preact/hooks';
import { allowsModel, listedNames } from '#client/admissions/model-lists.js';
import { parseModelName } from '#policy/names/aliases.js';
import { api } from '../../api/client.js';
import { useResource } from '../../api/resource.js';
import type { Catalog } from '../../api/types.js';
import type { PickerProps } from '../../components/field.js';
import { modelsIn } from '../../components/list-field.js';
import { counted } from '../../text/format.js';

/** Matches a family: two words (`claude-sonnet`), or a word and a major version (`gpt-5`, `o3`). */
const FAMILY = /^[a-z]+-[a-z]+(?=-|$)|^[a-z]+-?\d+o?(?=-|$)/;

interface Family {
  readonly name: string;
  /** Patterns that cover the family and its future versions, but no other family that is served. */
  readonly patterns: readonly string[];
  readonly models: readonly string[];
}

function familiesOf(catalogs: readonly Catalog[]): Family[] {
  const members = new Map<string, string[]>();
  const served = listedNames(catalogs).filter((one) => !one.includes('*'));
  for (const name of served) {
    const [family] = FAMILY.exec(parseModelName(name).key) ?? [];
    const isCovered = family !== undefined && allowsModel([{ models: [`${family}*`] }], name);
    const key = isCovered ? family : name;
    members.set(key, [...(members.get(key) ?? []), name]);
  }
  const coveredBy = (models: string[]) => served.filter((one) => allowsModel([{ models }], one));
  // Claude's current families have no version in their names, and come before the others.
  const isDated = (name: string): number => Number(/^claude-(?:\d|instant)/.test(name));
  const names = [...members.keys()].sort(
    (one, other) => isDated(one) - isDated(other) || (one < other ? -1 : 1),
  );
  return names.map((name) => {
    const own = members.get(name) ?? [];
    // `gpt-4*` would also allow `gpt-4o`, which is another family.
    const exact = [name, `${name}-*`].filter((pattern) => coveredBy([pattern]).length > 0);
    const ofFamily = coveredBy([`${name}*`]).length > own.length ? exact : [`${name}*`];
    const patterns = FAMILY.exec(name)?.[0] === name ? ofFamily : [name];
    return { name, patterns, models: coveredBy(patterns) };
  });
}

export function ModelPicker({ text, onChange }: PickerProps): VNode | null {
  const catalogs = useResource(api('GET /api/v1/catalog'), 0).data;
  const families = useMemo(() => familiesOf(catalogs?.items ?? []), [catalogs]);
  if (families.length === 0) return null;
  const chosen = modelsIn(text);
  // `claude-sonnet-*` is the same choice as `claude-sonnet*`.
  const others = (patterns: readonly string[]) =>
    chosen.filter((one) => !patterns.includes(one) && !patterns.includes(one.replace(/-\*$/, '*')));
  return (
    <details>
      <summary>Choose from the served models</summary>
      <fieldset class="choices" aria-label="Families that gateways serve">
        {families.map(({ name, patterns, models }) => {
          const rest = others(patterns);
          const isChosen = rest.length < chosen.length;
          return (
            <label key={name} title={models.join(', ')}>
              <input
                type="checkbox"
                checked={isChosen}
                onChange={() => onChange((isChosen ? rest : [...rest, ...patterns]).join(', '))}
              />
              <span>
                {name}{' '}
                {models.length > 1 && (
                  <span class="muted small">{counted(models.length, 'version')}</span>
                )}
              </span>
            </label>
          );
        })}
      </fieldset>
    </details>
  );
}
