/**
 * The diagnosis of a server on this machine that does not run, which is usually a stopped
 * `halo up`. A coding agent blames the network for that, and only after minutes of retries.
 */
import { connect } from 'node:net';
import { isLoopbackUrl } from '#command-line/options/option-values.js';
import { hostOf } from '#http/outbound/no-proxy.js';

export const START_ADVICE =
  'start `halo up`, or whichever server this machine runs there. If it now has other ports, run ' +
  '`halod setup` for your coding agent again, in the setup’s directory';
/** Loopback refuses a connection immediately, so a slower attempt has reached a listener. */
const PROBE_MS_MAX = 100;

/** Whether the URL is on this machine, and nothing listens there. It sends no request. */
export async function isStoppedHere(text: string): Promise<boolean> {
  if (!isLoopbackUrl(text)) return false;
  const url = new URL(text);
  const port = Number(url.port || (url.protocol === 'https:' ? 443 : 80));
  const socket = connect({ host: hostOf(url), port, timeout: PROBE_MS_MAX });
  const isRefused = await new Promise<boolean>((resolve) => {
    socket.on('connect', () => resolve(false));
    socket.on('timeout', () => resolve(false));
    socket.on('error', ({ code }: NodeJS.ErrnoException) => resolve(code === 'ECONNREFUSED'));
  });
  socket.destroy();
  return isRefused;
}
