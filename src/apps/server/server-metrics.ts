/**
 * Collects the server's Prometheus metrics from all threads. The main thread runs it for each
 * scrape.
 */
import { evidenceFamilies } from '#actors/audit-chain/metrics.js';
import { auditExportFamilies } from '#actors/audit-export/metrics.js';
import { policyFamilies } from '#actors/decisions/metrics.js';
import { directoryFamilies } from '#actors/directory/metrics.js';
import { fleetFamilies } from '#actors/fleet/metrics.js';
import { pushFamilies } from '#actors/gateways/push/metrics.js';
import { leaseFamilies } from '#actors/leader/metrics.js';
import { limiterFamilies } from '#actors/limiter/metrics.js';
import { releaseFamilies } from '#actors/releases/metrics.js';
import { deliveriesOf, deliveryFamilies } from '#delivery/outbox/status.js';
import type { ChosenFront } from '#http/front/choose-front.js';
import {
  clockFamily,
  connectionFamilies,
  frontThreadFamily,
  logFamilies,
  storeFamilies,
} from '#http/metrics/families.js';
import type { MetricsSnapshot } from '#http/metrics/text-format.js';
import type { LeaseInfo } from '#runtime/leases/elector.js';
import { droppedLogLines } from '#runtime/log/pino-log.js';
import type { Supervisor } from '#runtime/threads/supervisor.js';
import type { ServerStorage } from '#startup/storage.js';
import type { FrontControl } from './front-thread.js';

export async function collectMetrics(
  supervisor: Supervisor<FrontControl> | undefined,
  leases: readonly LeaseInfo[],
  { kind }: ChosenFront,
  storage: ServerStorage,
): Promise<MetricsSnapshot> {
  if (supervisor === undefined) return { fronts: [], actors: [], others: [] };
  const { actors, store } = await supervisor.inspect();
  const fronts = await supervisor.eachFront(async (front) => front.snapshot());
  const connections = connectionFamilies(fronts.map((front) => front.connections));
  const machine = [clockFamily(storage.clockAheadMs()), ...logFamilies(droppedLogLines())];
  const own = [frontThreadFamily(kind, fronts.length), ...connections, ...machine];
  const identity = [
    ...limiterFamilies(actors),
    ...directoryFamilies(actors),
    ...fleetFamilies(actors),
  ];
  const others = [...storeFamilies(store), ...identity, ...pushFamilies(fronts)];
  const evidence = [...evidenceFamilies(actors), ...policyFamilies(actors)];
  const deliveries = deliveryFamilies(deliveriesOf(actors.map(({ facts }) => facts)));
  const leaderWork = [
    ...leaseFamilies(leases),
    ...auditExportFamilies(actors),
    ...deliveries,
    ...releaseFamilies(actors),
  ];
  return { fronts, actors, others: [...others, ...evidence, ...leaderWork, ...own] };
}
