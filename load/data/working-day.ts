/** The requests that engineers' coding agents cause: model calls through a gateway, and hooks. */
import { setTimeout as wait } from 'node:timers/promises';
import type { NumberedIds } from '#runtime/numbered-id.js';
import type { Calendar } from '../harness/calendar.js';
import type { LoadDevice } from './devices.js';

/** A gateway admits, settles and records concurrent calls together. */
export const TURNS_PER_BATCH = 20;
const TURNS_PER_PROMPT = 10;
const TURNS_PER_SESSION = 100;
/** One command in this many needs a confirmation. */
const RISKY_EVERY = 200;
/** A gateway acknowledges this many usage batches together. */
const ACKNOWLEDGED_BATCHES = 32;
const ATTEMPTS_MAX = 30;
const RETRY_AFTER_MS = 1_000;
const MODEL = 'claude-sonnet-4-5';

export interface Company {
  readonly url: string;
  readonly gatewayToken: string;
  readonly devices: readonly LoadDevice[];
  readonly calendar: Calendar;
  readonly ids: NumberedIds;
  /** The usage batches that have yet to be acknowledged. */
  readonly settled: string[];
  /** Requests that the server shed, and that were sent again. */
  retries: number;
}

/** A model call and the shell command that it returns. */
interface Turn {
  readonly number: number;
  readonly id: string;
  readonly device: LoadDevice;
  readonly session: string;
  readonly promptId: string;
}

interface Admission {
  readonly admitted: boolean;
  readonly hold?: { id: string; items: { budget: string; subject: string }[] };
}

/** Sends the batch of turns that starts with number `first`. Throws on an unexpected response. */
export async function sendTurns(company: Company, first: number): Promise<void> {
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
  };
}

/** Retries as gateways and `halod` do, so that a busy moment does not end a month's replay. */
async function send<Body>(company: Company, path: string, body: unknown, token: string) {
  for (let attempt = 1; ; attempt += 1) {
    const response = await fetch(`${company.url}/api/v1/${path}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', authorization: `Bearer ${token}` },
      body: JSON.stringify(body),
    });
    const text = await response.text();
    const isShed = response.status === 503 || text.includes('"retryable":true');
    if (response.ok && !isShed) return JSON.parse(text) as Body;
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
      amount: 1_000,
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
    hasOrigins: true,
    records: turns.map((turn) => recordOf(turn, at)),
  });
  if (refused > 0) throw new Error(`${refused} call records were rejected.`);
}

function admissionOf({ id, device, promptId }: Turn) {
  return {
    id,
    credential: device.credential,
    audience: 'halo:gateway',
    clientAddress: '192.0.2.7',
    decision: { action: 'model:call', resource: { type: 'Model', id: MODEL } },
    hold: { model: MODEL, amounts: { microusd: 2_000, requests: 1 }, prompt: promptId },
  };
}

function recordOf({ number, id, device, session, promptId }: Turn, at: string) {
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
    model: MODEL,
    provider: 'anthropic',
    status: 200,
    inputTokens: 60_000 + (number % 9_973),
    cachedTokens: 55_000 + (number % 4_999),
    outputTokens: number % 1_999,
    microusd: 1_000,
    durationMs: 2_000 + (number % 7_919),
    firstByteMs: 300 + (number % 911),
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
