/** Downloads and parses the publisher's price data. */
import { whyUnreadable } from '#command-line/files/private-file.js';
import { setupOutbound } from '#command-line/options/setup-outbound.js';
import type { OutboundClient } from '#http/outbound/client.js';
import { fetchWith } from '#http/outbound/fetch.js';
import { OutboundError } from '#http/outbound/outbound-error.js';
import { fromJson } from '#runtime/json.js';
import { decodeText } from '#runtime/text/decode-text.js';
import { systemClock } from '#runtime/time/clock.js';

/**
 * The publisher's file, which users allow in firewalls and copy to mirrors. The library's own
 * default is a relay on another host, which counts downloads.
 */
export const PUBLISHED_PRICES_URL =
  'https://raw.githubusercontent.com/pydantic/genai-prices/main/prices/new_data/v2/data.json';

/** The largest download. The publisher's file has about 1 MiB. */
const MEBIBYTES_MAX = 16;
const DOWNLOAD_MS = 30_000;

/** Downloads the data. Its errors omit the URL, whose query may have a token. */
export async function downloadPriceSource(url: string, setupDir: string): Promise<string> {
  const { outbound, note } = await setupOutbound(setupDir, process.env);
  return download(url, outbound).catch((error: Error) => {
    const why = error instanceof OutboundError ? error.message : whyUnreadable(error);
    throw new Error([why, note].filter(Boolean).join('; '));
  });
}

export function parsePriceSource(text: string): unknown {
  try {
    return fromJson(text);
  } catch {
    throw new Error('it is not valid JSON');
  }
}

async function download(url: string, outbound: OutboundClient): Promise<string> {
  const deadline = new AbortController();
  const timer = systemClock.schedule(() => deadline.abort(), DOWNLOAD_MS);
  try {
    const { status, body } = await fetchWith(outbound)(url, { signal: deadline.signal });
    if (status === 200 && body !== null) return await readPriceText(body);
    await body?.cancel();
    throw new Error(`status ${status}`);
  } finally {
    timer.cancel();
  }
}

export async function readPriceText(chunks: AsyncIterable<Uint8Array>): Promise<string> {
  const parts: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of chunks) {
    bytes += chunk.length;
    if (bytes > MEBIBYTES_MAX * 1024 * 1024) throw new Error(`larger than ${MEBIBYTES_MAX} MiB`);
    parts.push(chunk);
  }
  return decodeText(Buffer.concat(parts));
}
