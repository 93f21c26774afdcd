/** The responses of `/v1/models`. */
import type { IncomingHttpHeaders } from 'node:http';
import type { Model } from '../config/config.js';
import { Rejection } from '../errors.js';

const LOCAL_HOST = /^(?:localhost|127\.0\.0\.1|\[::1\])(?::\d+)?$/i;

/**
 * One body serves both dialects: it has the fields of both, which do not conflict. With `wanted`,
 * it describes only that model. Throws `Rejection` if there is none.
 */
export function modelListBody(
  models: readonly Model[],
  wanted: string | undefined,
  headers: IncomingHttpHeaders,
): object {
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
  // Over HTTP, Codex logs errors without `models`, whose entries would replace the prompts that it
  // ships. Over HTTPS, it takes even an empty list as its whole catalog, and cannot start.
  const catalog = isPlainHttp(headers) ? { models: [] } : {};
  return { object: 'list', data, has_more: false, ...ends, ...catalog };
}

/** Any proxy may have terminated TLS, whatever protocol it reports. */
function isPlainHttp(headers: IncomingHttpHeaders): boolean {
  const hop = headers['x-forwarded-for'] ?? headers['x-forwarded-proto'] ?? headers.forwarded;
  return hop === undefined && LOCAL_HOST.test(headers.host ?? '');
}
