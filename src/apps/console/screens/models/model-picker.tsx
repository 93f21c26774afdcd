/** Fills a list of models from those that gateways serve, one family at a time. */
import type { VNode } from 'preact';
import { useMemo } from 'preact/hooks';
import { allowsModel } from '#client/admissions/model-lists.js';
import { parseModelName } from '#policy/names/aliases.js';
import { useResource } from '../../api/resource.js';
import type { Catalog } from '../../api/types.js';
import type { PickerProps } from '../../components/field.js';
import { modelsIn } from '../../components/list-field.js';
import type { Listed } from '../../components/table.js';
import { counted } from '../../text/format.js';

/** Two words, as in `claude-sonnet`, or one word with its major version, as in `gpt-5` and `o3`. */
const FAMILY = /^[a-z]+-[a-z]+(?=-|$)|^[a-z]+-?\d+o?(?=-|$)/;

/** The served models by the pattern of their family, which also covers its future versions. */
function familiesOf(catalogs: readonly Catalog[]): [pattern: string, models: string[]][] {
  const families = new Map<string, string[]>();
  const served = catalogs.flatMap(({ models }) => models.map(({ name }) => name));
  for (const name of new Set(served.filter((one) => !one.includes('*')))) {
    const [family] = FAMILY.exec(parseModelName(name).key) ?? [];
    const isCovered = family !== undefined && allowsModel([{ models: [`${family}*`] }], name);
    const pattern = isCovered ? `${family}*` : name;
    families.set(pattern, [...(families.get(pattern) ?? []), name]);
  }
  const all = [...families.values()].flat();
  return [...families.keys()]
    .sort()
    .map((pattern) => [pattern, all.filter((name) => allowsModel([{ models: [pattern] }], name))]);
}

export function ModelPicker({ text, onChange }: PickerProps): VNode | null {
  const catalogs = useResource<Listed<Catalog>>('/catalog', 0).data;
  const families = useMemo(() => familiesOf(catalogs?.items ?? []), [catalogs]);
  if (families.length === 0) return null;
  const chosen = modelsIn(text);
  // `claude-sonnet-*` is the same choice as `claude-sonnet*`.
  const others = (pattern: string) => chosen.filter((one) => one.replace(/-\*$/, '*') !== pattern);
  return (
    <fieldset class="choices" aria-label="Families that gateways serve">
      {families.map(([pattern, models]) => {
        const rest = others(pattern);
        const isChosen = rest.length < chosen.length;
        return (
          <label key={pattern} title={models.join(', ')}>
            <input
              type="checkbox"
              checked={isChosen}
              onChange={() => onChange((isChosen ? rest : [...rest, pattern]).join(', '))}
            />
            <span>
              {pattern.replace('*', '')}{' '}
              {models.length > 1 && (
                <span class="muted small">{counted(models.length, 'version')}</span>
              )}
            </span>
          </label>
        );
      })}
    </fieldset>
  );
}
