/** The body of a webhook delivery. Records stay as they are, so their hashes can be verified. */
import { fromJson } from '#runtime/json.js';
import type { Envelope, WebhookSinkSettings } from './sink-settings.js';

type Layout = Pick<WebhookSinkSettings, 'format' | 'envelope'>;

/** A record with the longest time that an envelope can get, for measuring the overhead. */
const SAMPLE = '{"at":"9999-12-31T23:59:59.999Z"}';
/** A separator, and the brackets of an array. */
const FRAMING_BYTES = 2;

export function webhookBody(
  records: readonly { readonly text: string }[],
  { format, envelope }: Layout,
): { readonly contentType: string; readonly body: string } {
  const items = records.map(({ text }) => wrapped(text, envelope));
  return format === 'json-array'
    ? { contentType: 'application/json', body: `[${items.join(',')}]` }
    : { contentType: 'application/x-ndjson', body: items.map((item) => `${item}\n`).join('') };
}

/** The most that a body needs for each record, in addition to the record itself. */
export function overheadBytes({ envelope }: Layout): number {
  return Buffer.byteLength(wrapped(SAMPLE, envelope)) - SAMPLE.length + FRAMING_BYTES;
}

function wrapped(record: string, envelope: Envelope | undefined): string {
  if (envelope === undefined) return record;
  const { recordField, timeField, fields = {} } = envelope;
  const members = Object.entries(fields).map(([name, value]) => [name, JSON.stringify(value)]);
  if (timeField !== undefined) {
    const { at } = fromJson(record) as { at: string };
    members.push([timeField, JSON.stringify(Date.parse(at) / 1_000)]);
  }
  members.push([recordField, record]);
  return `{${members.map(([name, value]) => `${JSON.stringify(name)}:${value}`).join(',')}}`;
}
