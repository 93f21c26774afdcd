import type { VNode } from 'preact';
import { modelWarnings } from '#actors/api-keys/warnings.js';
import type { Catalog } from '../../api/types.js';
import { Notice } from '../../components/layout.js';

/** Warns, before a dialog is confirmed, of a list that would leave an API key without a model. */
export function ListWarning({
  models,
  catalogs,
}: {
  readonly models: readonly string[];
  readonly catalogs: readonly Catalog[];
}): VNode | null {
  const [warning] = modelWarnings(models, catalogs);
  return warning === undefined ? null : <Notice tone="warning" title={warning} />;
}
