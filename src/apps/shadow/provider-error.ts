/** Parses a provider's error response: the reason, and when to retry. */
import { fromJson, isRecord } from '#runtime/json.js';
import { HOUR_MS } from '#runtime/time/units.js';

const MESSAGE_CHARACTERS_MAX = 1_000;
/** The longest `Retry-After` that is followed. More is more likely a mistake than a rate limit. */
const RETRY_AFTER_MAX_MS = HOUR_MS;
const IDENTIFIER = /^[\w.[\]-]{1,64}$/;

/** The provider's reason, without the API key. */
export interface ProviderError {
  /** Its code and the parameter that it names. Never content, so it can be logged. */
  readonly cause?: string;
  /** May quote the request, so it is stored only in the pair's text, not in its summary. */
  readonly message: string;
}

/** Reads an error response, which need not be JSON. */
export function errorInBody(body: string, key: string | null): ProviderError {
  try {
    const [value] = [fromJson(body) as unknown].flat();
    return providerError(isRecord(value) ? (value['error'] ?? value) : value, key);
  } catch {
    return providerError(body, key);
  }
}

export function providerError(error: unknown, key: string | null): ProviderError {
  const masked = (text: string): string => (key === null ? text : text.replaceAll(key, '[key]'));
  const fields = isRecord(error) ? error : { message: error };
  const identifiers = (...names: string[]): string[] =>
    names.flatMap((name) => {
      const value = fields[name];
      return typeof value === 'string' && IDENTIFIER.test(masked(value)) ? masked(value) : [];
    });
  const cause = [identifiers('code', 'type', 'status')[0] ?? [], identifiers('param')]
    .flat()
    .join(' ');
  const text =
    typeof fields['message'] === 'string' ? fields['message'] : JSON.stringify(error ?? '');
  return {
    ...(cause === '' ? {} : { cause }),
    message: masked(text).slice(0, MESSAGE_CHARACTERS_MAX),
  };
}

/**
 * Reads the wait from `Retry-After` (seconds or a date), or OpenAI's and Azure's `retry-after-ms`.
 */
export function retryAfterMs(headers: Headers, wallMs: number): number | undefined {
  const text = headers.get('retry-after') ?? '';
  const standard = /^\d+(\.\d+)?$/.test(text) ? Number(text) * 1_000 : Date.parse(text) - wallMs;
  const ms = Number(headers.get('retry-after-ms')) || standard;
  return ms > 0 ? Math.min(ms, RETRY_AFTER_MAX_MS) : undefined;
}
