/**
 * Lists what the gateways have published. Gateways with the same URL and configuration revision
 * appear as one catalog, which has the problems of all their processes.
 *
 * A catalog has a gateway’s URL, models and MCP servers. A roster lists the processes that share a
 * gateway’s token, each with its health.
 */
import { CATALOG_LIMITS } from '#client/catalog.js';
import { fromJson } from '#runtime/json.js';
import type { Followed } from '#runtime/streams/followed.js';
import type { Store } from '#storage/store.js';
import { type Roster, readRosters } from '../gateways/processes/roster.js';
import type { GatewaysState } from '../gateways/views/state.js';
import type { Catalog, HealthReport } from './contract.js';
import { KEPT_MS, KIND, merged, type Stored } from './state.js';

/** Bounds the cost of a list. Gateways with the same URL and revision count separately. */
const READ_MAX = 200;

export async function listCatalogs(
  store: Store,
  gateways: Followed<GatewaysState>,
  nowMs: number,
): Promise<Catalog[]> {
  const documents = await store.listDocuments(KIND, '', READ_MAX);
  const rosterOf = await readRosters(
    store,
    documents.map(({ id }) => id),
    nowMs,
  );
  const distinct = new Map<string, Catalog>();
  for (const { id: gateway, body } of documents) {
    const name = gateways.byId.get(gateway)?.name;
    if (name === undefined) continue;
    const { isOfProcess, problem, failing, ...stored } = fromJson(body) as Stored;
    const healthReports = [
      ...(isOfProcess ? [] : [{ problem, failing }]),
      ...processReports(rosterOf(gateway), nowMs),
    ];
    const key = `${stored.url} ${stored.revision}`;
    const duplicate = distinct.get(key);
    const reports = [
      ...(duplicate?.reports ?? []),
      ...healthReports.map((one) => ({ gateway, name, ...one })),
    ];
    distinct.set(key, {
      gateway,
      name,
      ...stored,
      ...duplicate,
      models: merged(stored, duplicate),
      reports,
    });
  }
  return [...distinct.values()].map((catalog) => ({ ...catalog, ...summaryOf(catalog.reports) }));
}

function processReports({ processes }: Roster, nowMs: number) {
  return [...processes.values()].flatMap(({ host, health }) =>
    health && nowMs < health.atMs + KEPT_MS
      ? { host, problem: health.problem, failing: health.failing }
      : [],
  );
}

function summaryOf(reports: readonly HealthReport[]): Pick<Catalog, 'problem' | 'failing'> {
  const problem = reports.find((one) => one.problem !== undefined)?.problem;
  const all = reports.flatMap(({ failing = [] }) => failing);
  const distinct = new Map(all.map((one) => [`${one.provider} ${one.model} ${one.cause}`, one]));
  const failing = [...distinct.values()].slice(0, CATALOG_LIMITS.models);
  return {
    ...(problem !== undefined && { problem }),
    ...(reports.some((one) => one.failing !== undefined) && { failing }),
  };
}
