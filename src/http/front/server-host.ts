/**
 * Connects an HTTP server to the metrics and the log of its thread. The native and the portable
 * server both report connections, bytes and failed handlers through this one adapter.
 */
import { describe } from '#runtime/failure.js';
import { httpProblems } from '../problems/problems.js';
import type { ExchangeHost } from '../routes/exchange.js';
import type { HttpServerHost } from './http-server.js';

/** Connects a server to the metrics and log of its thread. */
export function serverHost(thread: ExchangeHost, onOpened?: () => void): HttpServerHost {
  const { metrics, log } = thread;
  return {
    closesConnections: () => thread.closesConnections,
    connectionsChanged: (by) => {
      metrics.connectionsChanged(by);
      if (by > 0) onOpened?.();
    },
    bodyReceived: (bytes) => {
      metrics.bodyBytes += bytes;
    },
    handlerFailed: (error) => {
      log.error({ error: describe(error) }, 'Unexpected error in a request.');
      metrics.failed(httpProblems.internal_error.code);
    },
  };
}
