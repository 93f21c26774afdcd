/** How `halo` reaches a Halos server that is behind a company's proxy or has a private CA. */
import type { OutboundClient } from '#http/outbound/client.js';
import { isLoopback } from '../options/option-values.js';

/**
 * Returns a client with the `HALO_OUTBOUND_…` settings, or undefined if none applies to this
 * address. The client's code is loaded only if one does.
 */
export async function outboundTo(address: string): Promise<OutboundClient | undefined> {
  const { env } = process;
  if (!(env['HALO_OUTBOUND_PROXY'] || env['HALO_OUTBOUND_CA_FILE'])) return undefined;
  if (!URL.canParse(address)) return undefined;
  // A kill on the server's own machine must work even if these settings are wrong.
  const { protocol, hostname } = new URL(address);
  if (protocol === 'http:' && isLoopback(hostname)) return undefined;
  const { openOutboundFrom } = await import('../options/outbound-settings.js');
  return openOutboundFrom(env);
}
