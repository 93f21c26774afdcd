import { createParser } from 'eventsource-parser';
import { isRecord, parseJson } from '#runtime/json.js';

type Json = Readonly<Record<string, unknown>>;

/** Parses server-sent events, and returns the data of each event that is a JSON object. */
export function eventData(events: string): Json[] {
  const found: Json[] = [];
  const onEvent = ({ data }: { readonly data: string }): void => {
    const value = parseJson(data);
    if (isRecord(value)) found.push(value);
  };
  // The extra LF makes the parser finish an event that ends with CR, instead of waiting for an LF.
  createParser({ onEvent }).feed(`${events}\n`);
  return found;
}
