/** The responses of `/v1/models`. */
import type { Model } from '../config/config.js';
import { Rejection } from '../errors.js';

/**
 * One body serves both dialects: it has the fields of both, which do not conflict. With `wanted`,
 * it describes only that model. Throws `Rejection` if there is none.
 */
export function modelListBody(models: readonly Model[], wanted: string | undefined): object {
  const data = models.map(({ name, provider }) => ({
    id: wanted ?? name,
    object: 'model',
    created: 0,
    owned_by: provider.name,
    type: 'model',
    display_name: name,
    created_at: '1970-01-01T00:00:00Z',
  }));
  if (wanted !== undefined) {
    const [one] = data;
    if (one === undefined) throw new Rejection('model_not_found', 'No such model is available.');
    return one;
  }
  const ends = { first_id: data[0]?.id ?? null, last_id: data.at(-1)?.id ?? null };
  // Codex requires `models`. Its entries would replace the prompts and settings that it ships.
  return { object: 'list', data, has_more: false, ...ends, models: [] };
}
