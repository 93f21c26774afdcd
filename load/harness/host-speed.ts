/**
 * Measures how fast the host is, so that figures from different machines can be compared. Hosts
 * with the same processor name and clock rate differ threefold.
 */
import { once } from 'node:events';
import { Agent, createServer, get } from 'node:http';
import type { AddressInfo } from 'node:net';
import { median } from '../report/statistics.js';

/** The first rounds run unoptimized code, and the median ignores them. All take about 0.3 s. */
const ROUNDS = 15;
const REQUESTS_PER_ROUND = 400;

/**
 * Returns the microseconds that one request to an empty `node:http` server in this thread takes.
 * Like a request to Halos, it consists of JavaScript and system calls.
 */
export async function emptyRequestUs(): Promise<number> {
  const server = createServer((_, response) => response.end()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const agent = new Agent({ keepAlive: true });
  const target = { agent, host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  const request = (): Promise<void> =>
    new Promise((resolve, reject) => {
      get(target, (response) => response.resume().on('end', resolve)).on('error', reject);
    });
  try {
    const roundsUs: number[] = [];
    while (roundsUs.length < ROUNDS) {
      const startMs = performance.now();
      for (let sent = 0; sent < REQUESTS_PER_ROUND; sent += 1) await request();
      roundsUs.push(((performance.now() - startMs) * 1000) / REQUESTS_PER_ROUND);
    }
    return median(roundsUs);
  } finally {
    agent.destroy();
    server.close();
  }
}
