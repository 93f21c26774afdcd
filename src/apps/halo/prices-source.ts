/** Reads the price data of `halo prices update` from a file or a URL. */
import { createReadStream } from 'node:fs';
import { whyUnreadable } from '#cli/files/private-file.js';
import { isLoopback, parsePath } from '#cli/options/option-values.js';
import { UsageError } from '#cli/program/exit-codes.js';
import type { OutboundClient } from '#http/outbound/client.js';
import { fetchWith } from '#http/outbound/fetch.js';
import { OutboundError } from '#http/outbound/outbound-error.js';
import { decodeText } from '#runtime/text/decode-text.js';
import { systemClock } from '#runtime/time/clock.js';
import { setupOutbound } from './setup-outbound.js';

/** The publisher's file has less than 1 MiB. */
const MEBIBYTES_MAX = 16;
const DOWNLOAD_MS = 30_000;

/** A `server.env` in `setupDir` can name a proxy and a private CA. */
export async function readPriceSource(source: string, setupDir: string): Promise<string> {
  if (!/^https?:\/\//i.test(source)) {
    return textOf(createReadStream(parsePath('--from', source))).catch((error: unknown) => {
      throw new Error(`cannot read ${source} (${whyUnreadable(error)})`);
    });
  }
  if (!isProtected(source)) {
    throw new UsageError('--from must be a file, or an https URL without a user or password');
  }
  const { outbound, note } = await setupOutbound(setupDir, process.env);
  return download(source, outbound).catch((error: Error) => {
    const why = error instanceof OutboundError ? error.message : whyUnreadable(error);
    const causes = [why, note].filter(Boolean).join('; ');
    throw new Error(`cannot download ${source} (${causes}); save it, and use --from FILE`);
  });
}

/** Prices decide how fast budgets are used, so nothing on the network may change them. */
function isProtected(address: string): boolean {
  if (!URL.canParse(address)) return false;
  const { protocol, hostname, username, password } = new URL(address);
  return username + password === '' && (protocol === 'https:' || isLoopback(hostname));
}

async function download(url: string, outbound: OutboundClient): Promise<string> {
  const deadline = new AbortController();
  const timer = systemClock.schedule(() => deadline.abort(), DOWNLOAD_MS);
  try {
    const { status, body } = await fetchWith(outbound)(url, { signal: deadline.signal });
    if (status === 200 && body !== null) return await textOf(body);
    await body?.cancel();
    throw new Error(`status ${status}`);
  } finally {
    timer.cancel();
  }
}

async function textOf(chunks: AsyncIterable<Uint8Array>): Promise<string> {
  const parts: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of chunks) {
    bytes += chunk.length;
    if (bytes > MEBIBYTES_MAX * 1024 * 1024) throw new Error(`larger than ${MEBIBYTES_MAX} MiB`);
    parts.push(chunk);
  }
  return decodeText(Buffer.concat(parts));
}
