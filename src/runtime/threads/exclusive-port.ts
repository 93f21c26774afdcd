/**
 * Checks that a port is free before HTTP threads share it: with SO_REUSEPORT, a second server would
 * go unnoticed.
 */
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { CodedError } from '../failure.js';

/**
 * The candidate ports are below Linux's ephemeral range. An outgoing connection could otherwise
 * take the port in the few hundred milliseconds before the HTTP threads listen.
 */
const FIRST_PORT = 10_240;
const PORTS = 22_528;
const ATTEMPTS = 64;

export interface PortClaim {
  readonly port: number;
  /** Call it once the HTTP threads listen, or the start has failed. */
  release(): void;
}

/**
 * Proves that the port is free, and rejects other claims of that host and port until this one is
 * released. For port 0 it picks one, starting from the process ID so that concurrent processes try
 * different ports. Throws a `listenFailure`.
 */
export async function claimPort(host: string, port: number): Promise<PortClaim> {
  for (let attempt = 0; port === 0 && attempt < ATTEMPTS; attempt += 1) {
    const candidate = FIRST_PORT + ((process.pid + attempt * ATTEMPTS) % PORTS);
    const free = await claimPort(host, candidate).catch(() => undefined);
    if (free !== undefined) return free;
  }
  if (port === 0) return claimPort(host, await proveFreePort(host, 0));
  const release = await lock(host, port);
  try {
    return { port: await proveFreePort(host, port), release };
  } catch (error) {
    release();
    throw error;
  }
}

/**
 * Takes a lock that is named after the address, and returns its release. The lock is an abstract
 * socket, which belongs to the network namespace and ends with its process. Only Linux has those,
 * and only there do threads share a port.
 */
async function lock(host: string, port: number): Promise<() => void> {
  const holder = createServer((socket) => socket.destroy());
  if (process.platform === 'linux') {
    holder.listen(`\0halos-port-${port}-${host}`);
    await once(holder, 'listening').catch((cause: NodeJS.ErrnoException) => {
      // A sandbox that forbids such sockets must not prevent the start.
      if (cause.code === 'EADDRINUSE') throw listenFailure('listen', { host, port }, cause);
    });
  }
  return () => void holder.close();
}

/** Binds the port exclusively, closes it and returns it. Throws a `listenFailure`. */
export async function proveFreePort(host: string, port: number): Promise<number> {
  const server = createServer();
  server.listen({ host, port, exclusive: true });
  try {
    await once(server, 'listening');
  } catch (cause) {
    throw listenFailure('listen', { host, port }, cause);
  }
  const address = server.address() as AddressInfo;
  server.close();
  await once(server, 'close');
  return address.port;
}

/** Errors that are not caused by another server on the port. */
const LISTEN_ERRORS: Readonly<Record<string, string>> = {
  EACCES: 'permission denied for this port',
  EADDRNOTAVAIL: 'the address is not available on this machine',
  ENOTFOUND: 'host not found',
};

/**
 * Describes a failure to listen: `port_taken` if the port is in use, and otherwise `port_refused`.
 */
export function listenFailure(
  what: string,
  { host, port }: { readonly host: string; readonly port: number },
  cause: unknown,
): CodedError {
  const where = `Cannot ${what} on ${host}:${port}`;
  const code = cause instanceof Error && 'code' in cause ? String(cause.code) : 'unknown';
  if (code === 'EADDRINUSE') return new CodedError('port_taken', `${where}.`, { cause });
  return new CodedError('port_refused', `${where}: ${LISTEN_ERRORS[code] ?? code}.`, { cause });
}
