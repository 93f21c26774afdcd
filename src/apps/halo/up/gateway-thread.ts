/** The gateway of `halo up`: the service of `halo-gateway serve`, on a thread of its own. */
import { parentPort, workerData } from 'node:worker_threads';
import { expose } from 'comlink';
import nodeEndpoint from 'comlink/dist/esm/node-adapter.mjs';
import { GatewayService } from '#apps/gateway/gateway-service.js';
import type { GatewayOptions } from '#apps/gateway/options.js';
import { openLog } from '#runtime/log/pino-log.js';

const options = workerData as GatewayOptions;
const service = new GatewayService(options, openLog('gateway', options.logLevel));

const control = {
  /** Resolves with the URL when the gateway is ready. */
  start: async () => {
    await service.start({ servesMetrics: false });
    await service.ready;
    return service.url;
  },
  metrics: () => service.metricFamilies(),
  stop: () => service.stop(),
};

export type GatewayControl = typeof control;

if (parentPort !== null) expose(control, nodeEndpoint(parentPort));
