/**
 * A model gateway on the SDK. It authenticates each call, holds its maximum cost, ends it on a
 * kill, and records what it used. With `npm start` running: `node dist/examples/gateway.js`.
 */
import { randomUUID } from 'node:crypto';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout } from 'node:timers/promises';
import {
  type Admitted,
  followKillList,
  type KillListEvent,
  type KillTarget,
  openAdmissions,
  openProcess,
} from 'halos/gateway';
import { exitWithRejectedToken, register } from './dev-server.js';

const MODEL = 'counter';
/** A hold protects a budget only if no call can use more than was held. */
const TOKENS_MAX = 1_000;
const MICROUSD_PER_TOKEN = 1_000;
const TOKEN_INTERVAL_MS = 100;

/** Each running call, and the targets whose kill must end it. */
const running = new Map<ServerResponse, readonly KillTarget[]>();

const { url, token, folder } = await register('example-gateway');
const admissions = openAdmissions({
  url,
  token,
  folder: `${folder}/usage`,
  onEvent: console.error,
});
// With an identity, `halo kill --wait` awaits this process even while it is disconnected.
const identity = openProcess({
  url,
  token,
  folder: `${folder}/usage`,
  limits: { outageMs: 0, callMs: TOKENS_MAX * TOKEN_INTERVAL_MS },
});
const killList = followKillList({ url, token, process: identity, onEvent: onKillListEvent });

function onKillListEvent(event: KillListEvent): void {
  // The SDK acknowledges a kill when this function returns, so the calls must have ended by then.
  endKilledCalls();
  if (event.type === 'disconnected') console.error(`Disconnected: ${event.code} ${event.reason}`);
  if (event.type !== 'refused') return;
  if (killList.version < 0) exitWithRejectedToken(folder);
  // A gateway that is already serving keeps enforcing the kills that it has.
  console.error('The server rejected the gateway token.');
}

function isKilled(watch: readonly KillTarget[]): boolean {
  return watch.some(({ kind, id }) => killList.find(kind, id));
}

function endKilledCalls(): void {
  for (const [response, watch] of running) if (isKilled(watch)) response.destroy();
}

function costOf(tokens: number) {
  return { requests: 1, tokens, microusd: tokens * MICROUSD_PER_TOKEN };
}

function reject(response: ServerResponse, status: number, code: string): void {
  response.writeHead(status).end(`${code}\n`);
}

async function handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
  const credential = /^Bearer (\S+)$/.exec(request.headers.authorization ?? '')?.[1];
  if (credential === undefined) return reject(response, 401, 'credential_missing');
  // With a policy, add `decision: { action: 'model:call', resource: { type: 'Model', id: MODEL } }`.
  const call = await admissions.admit({
    credential,
    audience: 'halo:gateway',
    clientAddress: request.socket.remoteAddress ?? '',
    hold: { model: MODEL, amounts: costOf(TOKENS_MAX) },
  });
  if (!call.admitted) return reject(response, call.retryable ? 503 : 403, call.code);

  const watch = [...call.watch, { kind: 'model', id: MODEL }];
  // A kill can have arrived while the admission was on its way.
  if (isKilled(watch)) {
    if (call.hold) admissions.release(call.hold);
    return reject(response, 403, 'killed');
  }
  running.set(response, watch);
  const tokens = await callModel(request, response);
  running.delete(response);
  record(call, tokens, isKilled(watch) ? 'killed' : 'ok');
  response.end();
}

/** Stands in for a provider: `/5` streams five tokens. Returns how many it produced. */
async function callModel(request: IncomingMessage, response: ServerResponse): Promise<number> {
  const wanted = Math.min(Number(request.url?.slice(1)) || 1, TOKENS_MAX);
  let tokens = 0;
  while (tokens < wanted && !response.destroyed) {
    tokens += 1;
    response.write(`${tokens}\n`);
    await setTimeout(TOKEN_INTERVAL_MS);
  }
  return tokens;
}

/** The record feeds `halo spend`, and the settlement the budgets. One write saves both. */
function record({ caller, hold }: Admitted, outputTokens: number, outcome: string): void {
  const cost = costOf(outputTokens);
  const { user, teams, agent, device, key } = caller;
  const payer = { user, team: teams[0], agent, device, key };
  const usage = { model: MODEL, outputTokens, microusd: cost.microusd };
  const at = new Date().toISOString();
  const items = hold?.items.map((item) => ({ ...item, amount: cost[item.unit ?? 'microusd'] }));
  admissions.record(
    { requestId: randomUUID(), at, kind: 'model', outcome, ...payer, ...usage },
    () => hold && admissions.settle(hold, items ?? []),
  );
}

await killList.ready();
const pending = new Set<Promise<void>>();
const server = createServer((request, response) => {
  const handled = handle(request, response).finally(() => pending.delete(handled));
  pending.add(handled);
});
server.listen(Number(process.env['PORT'] ?? 9090), '127.0.0.1', () => {
  console.log(`Listening on http://127.0.0.1:${(server.address() as AddressInfo).port}`);
});

await new Promise((resolve) => process.once('SIGINT', resolve).once('SIGTERM', resolve));
await new Promise((resolve) => server.close(resolve));
// A call whose client has left may not be recorded yet.
await Promise.all(pending);
await admissions.close();
await identity.leave();
killList.close();
