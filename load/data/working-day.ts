/** The requests that engineers' coding agents cause: model calls through a gateway, and hooks. */
import { setTimeout as wait } from 'node:timers/promises';
import { request } from 'undici';
import type { NumberedIds } from '#runtime/numbered-id.js';
import type { Calendar } from '../harness/calendar.js';
import { median } from '../report/statistics.js';
import type { ServerProcess } from '../servers/server-process.js';
import type { LoadDevice } from './devices.js';

/** Each is a model call and a hook call. */
export const TURNS_PER_ENGINEER = 800;
export const MICROUSD_PER_TURN = 1_000;
/** A gateway admits, settles and records concurrent calls together. */
const TURNS_PER_BATCH = 20;
const CONCURRENT_BATCHES = 16;
const TURNS_PER_SAMPLE = 40 * TURNS_PER_BATCH;
const MEGABYTE = 1_000_000;
const TURNS_PER_PROMPT = 10;
const TURNS_PER_SESSION = 100;
/** One command in this many needs a confirmation. */
export const RISKY_EVERY = 200;
/** A gateway acknowledges this many usage batches together. */
const ACKNOWLEDGED_BATCHES = 32;
const ATTEMPTS_MAX = 30;
const RETRY_AFTER_MS = 1_000;
const MODEL = 'claude-sonnet-4-5';

export interface Company {
  readonly url: string;
  readonly gatewayToken: string;
  readonly devices: readonly LoadDevice[];
  readonly calendar: Pick<Calendar, 'nowMs'>;
  readonly ids: NumberedIds;
  /** The usage batches that have yet to be acknowledged. */
  readonly settled: string[];
  /** Requests that the server shed, and that were sent again. */
  retries: number;
  /** By the index of a device and of its turn. Default: one model, and no team or repository. */
  readonly dimensionsOf?: (device: number, turn: number) => Dimensions;
}

export interface Dimensions {
  readonly model: string;
  readonly team?: string;
  readonly repository?: string;
}

/** A model call and the shell command that it returns. */
interface Turn {
  readonly number: number;
  readonly id: string;
  readonly device: LoadDevice;
  readonly session: string;
  readonly promptId: string;
  readonly dimensions: Dimensions;
}

interface Admission {
  readonly admitted: boolean;
  readonly hold?: { id: string; items: { budget: string; subject: string }[] };
}

/**
 * Sends turns as fast as possible, until `endMs` at the latest. Returns their number, and the
 * server's median memory, since one sample depends on the last collection.
 */
export async function replayTurns(
  company: Company,
  server: ServerProcess,
  { first, count, endMs = Infinity }: { first: number; count: number; endMs?: number },
): Promise<{ turns: number; memoryMb: number }> {
  const samples: number[] = [];
  let turns = 0;
  const work = async (): Promise<void> => {
    while (turns < count && performance.now() < endMs) {
      const at = turns;
      turns += TURNS_PER_BATCH;
      await sendTurns(company, first + at);
      if (at % TURNS_PER_SAMPLE === 0) samples.push(server.usage().rssBytes / MEGABYTE);
    }
  };
  await Promise.all(Array.from({ length: CONCURRENT_BATCHES }, work));
  return { turns, memoryMb: median(samples) };
}

/** Sends the batch of turns that starts with number `first`. Throws on an unexpected response. */
async function sendTurns(company: Company, first: number): Promise<void> {
  const turns = Array.from({ length: TURNS_PER_BATCH }, (_, at) => turnOf(company, first + at));
  await callModel(company, turns);
  await Promise.all(turns.map((turn) => runHook(company, turn)));
}

function nextId({ ids, calendar }: Company): string {
  return ids.next(calendar.nowMs());
}

function turnOf(company: Company, number: number): Turn {
  const { devices } = company;
  const engineer = number % devices.length;
  const own = Math.floor(number / devices.length);
  return {
    number,
    id: nextId(company),
    device: devices[engineer] as LoadDevice,
    session: `session-${engineer}-${Math.floor(own / TURNS_PER_SESSION)}`,
    promptId: `prompt-${engineer}-${Math.floor(own / TURNS_PER_PROMPT)}`,
    dimensions: company.dimensionsOf?.(engineer, own) ?? { model: MODEL },
  };
}

/** Retries as gateways and `halod` do, so that a busy moment does not end a month's replay. */
async function send<Body>(company: Company, path: string, body: unknown, token: string) {
  for (let attempt = 1; ; attempt += 1) {
    // `fetch` would take much of the CPU time that the server needs.
    const response = await request(`${company.url}/api/v1/${path}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', authorization: `Bearer ${token}` },
      body: JSON.stringify(body),
    });
    const text = await response.body.text();
    const isShed = response.statusCode === 503 || text.includes('"retryable":true');
    if (response.statusCode < 300 && !isShed) return JSON.parse(text) as Body;
    if (!isShed || attempt === ATTEMPTS_MAX) throw new Error(`${path} returned ${text}`);
    company.retries += 1;
    await wait(RETRY_AFTER_MS);
  }
}

async function callModel(company: Company, turns: readonly Turn[]): Promise<void> {
  const post = <Body>(path: string, body: unknown): Promise<Body> =>
    send<Body>(company, path, body, company.gatewayToken);
  const { admissions } = await post<{ admissions: Admission[] }>('admissions', {
    admissions: turns.map(admissionOf),
  });
  const at = new Date(company.calendar.nowMs()).toISOString();
  const settlements = admissions.flatMap((admission) => {
    const { admitted, hold } = admission;
    if (!admitted || hold === undefined) throw new Error(JSON.stringify(admission));
    return hold.items.map(({ budget, subject }) => ({
      budget,
      subject,
      amount: MICROUSD_PER_TURN,
      at,
      hold: hold.id,
    }));
  });
  const batchId = nextId(company);
  await post('usage', { batchId, records: settlements });
  if (company.settled.push(batchId) === ACKNOWLEDGED_BATCHES) {
    await post('usage/acknowledgments', { batchIds: company.settled.splice(0) });
  }
  const { refused } = await post<{ refused: number }>('calls', {
    batchId: nextId(company),
    records: turns.map((turn) => recordOf(turn, at)),
  });
  if (refused > 0) throw new Error(`${refused} call records were rejected.`);
}

function admissionOf({ id, device, promptId, dimensions: { model } }: Turn) {
  return {
    id,
    credential: device.credential,
    audience: 'halo:gateway',
    clientAddress: '192.0.2.7',
    decision: { action: 'model:call', resource: { type: 'Model', id: model } },
    hold: { model, amounts: { microusd: 2_000, requests: 1 }, prompt: promptId },
  };
}

function recordOf({ number, id, device, session, promptId, dimensions }: Turn, at: string) {
  return {
    requestId: id,
    at,
    kind: 'model',
    outcome: number % 97 === 0 ? 'provider_error' : 'ok',
    user: device.user,
    agent: 'claude-code',
    device: device.id,
    session,
    promptId,
    client: 'claude-code/2.1.358',
    provider: 'anthropic',
    status: 200,
    inputTokens: 60_000 + (number % 9_973),
    cachedTokens: 55_000 + (number % 4_999),
    outputTokens: number % 1_999,
    microusd: MICROUSD_PER_TURN,
    durationMs: 2_000 + (number % 7_919),
    firstByteMs: 300 + (number % 911),
    ...dimensions,
  };
}

async function runHook(company: Company, { number, id, device, session }: Turn): Promise<void> {
  const isRisky = number % RISKY_EVERY === 0;
  const args = isRisky ? ['reset', '--hard'] : ['diff', `src/${id}.ts`];
  const command = `git ${args.join(' ')}`;
  const directory = `/srv/${device.user}/shop`;
  const facts = { subcommands: [`git ${args[0]}`], discardsWork: isRisky };
  const { decision } = await send<{ decision: string }>(
    company,
    'hooks/calls',
    {
      agent: 'claude-code',
      session,
      tool: 'Bash',
      directory,
      project: directory,
      canConfirm: true,
      arguments: { command },
      actions: [{ action: 'shell:run', resource: 'git', command, args, computed: false, ...facts }],
    },
    device.credential,
  );
  if (decision !== (isRisky ? 'confirm' : 'allow')) throw new Error(`${command}: ${decision}`);
}
