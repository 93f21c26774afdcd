import { once } from 'node:events';
import type { AddressInfo, Server } from 'node:net';
import type { ListenAddress } from '#command-line/options/option-values.js';
import { describe } from '#runtime/failure.js';
import type { Log } from '#runtime/log/log.js';
import { listenFailure } from '#runtime/threads/exclusive-port.js';

/** Binds a server, and resolves with its URL. Throws a `CodedError` that names the `purpose`. */
export async function listenOn(
  server: Server,
  address: ListenAddress,
  purpose: string,
  log: Log,
): Promise<string> {
  await once(server.listen(address.port, address.host), 'listening').catch((cause) => {
    throw listenFailure(purpose, address, cause);
  });
  server.on('error', (error) => {
    log.error({ error: describe(error) }, 'Failed to accept a connection.');
  });
  const { address: host, family, port } = server.address() as AddressInfo;
  return `http://${family === 'IPv6' ? `[${host}]` : host}:${port}`;
}
