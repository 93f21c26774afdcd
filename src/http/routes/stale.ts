/** `stale=allow` lets a list return its last known state during a storage outage. */
import { optional } from 'superstruct';
import type { ResponseHeaders } from '../response/response.js';
import { word } from '../schema/schema.js';

/** The query parameter, to spread into a route's query schema. */
export const staleQuery = {
  stale: optional(word(['allow'], 'If storage is unavailable, return the last known state.')),
};

export const STALE_HEADERS = { age: 'Only on a stale response: its age in seconds.' };

/** Converts the parameter to a field of the actor call's payload. */
export function staleOption(query: { readonly stale?: string | undefined }): {
  readonly allowsStale?: true;
} {
  return query.stale === undefined ? {} : { allowsStale: true };
}

/** Returns the `Age` header of a stale response. `staleMs` is undefined for a fresh one. */
export function ageHeader(staleMs: number | undefined): ResponseHeaders {
  return staleMs === undefined ? {} : { age: String(Math.floor(staleMs / 1000)) };
}
