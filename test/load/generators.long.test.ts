import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import t, { type Test } from 'tap';
import type {
  ExpectedResponse,
  Generator,
  LoadJob,
  LoadResult,
} from '#load/generators/generator.js';
import { shareOf } from '#load/generators/generator.js';
import { AutocannonGenerator } from '#load/generators/generator-autocannon.js';
import { WrkGenerator } from '#load/generators/generator-wrk.js';
import { LatencyHistogram } from '#load/report/statistics.js';
import { reportMissing } from '../fixtures/installed.js';
import { matches } from '../fixtures/match.js';

const CONNECTIONS = 8;
/** Usually yields thousands of responses. wrk rounds it up to one second. */
const DURATION_MS = 300;
const DURATION_MAX_MS = 64 * DURATION_MS;
/** Enough for each connection to cycle through its credentials several times. */
const RESPONSES_MIN = 200;
const answers: ExpectedResponse[] = Array.from({ length: 40 }, (_, index) => ({
  credential: `credential-${index}`,
  device: `dev_${index}`,
  user: `user-${index % 7}`,
  body: JSON.stringify({ device: { id: `dev_${index}`, user: `user-${index % 7}` } }),
}));
const byCredential = new Map(answers.map((answer) => [`Bearer ${answer.credential}`, answer]));

type Fault = (answer: ExpectedResponse, response: ServerResponse, count: number) => boolean;

function allow(answer: ExpectedResponse, response: ServerResponse): void {
  response.setHeader('x-halo-device', answer.device);
  response.setHeader('x-halo-user', answer.user);
  response.end(answer.body);
}

/** A server that responds correctly, except where `fault` handles a request and returns true. */
async function serve(t: Test, fault: Fault = () => false): Promise<{ url: string; seen: Seen }> {
  const seen: Seen = { requests: 0, credentials: new Set() };
  const server = createServer((request: IncomingMessage, response: ServerResponse) => {
    seen.requests += 1;
    seen.credentials.add(request.headers.authorization ?? '');
    const answer = byCredential.get(request.headers.authorization ?? '')!;
    if (!fault(answer, response, seen.requests)) allow(answer, response);
  });
  server.listen(0, '127.0.0.1');
  await new Promise((resolve) => server.once('listening', resolve));
  t.teardown(() => server.closeAllConnections());
  t.teardown(() => server.close());
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, seen };
}

interface Seen {
  requests: number;
  credentials: Set<string>;
}

function job(...urls: string[]): LoadJob {
  return { urls, path: '/check', connections: CONNECTIONS, durationMs: DURATION_MS, answers };
}

interface Run {
  readonly result: LoadResult;
  readonly durationMs: number;
  /** The requests that each of the two servers received. */
  readonly seen: readonly [Seen, Seen];
}

/** Runs against two servers with increasing durations until there are enough responses. */
async function runForLongEnough(t: Test, generator: Generator): Promise<Run> {
  for (let durationMs = DURATION_MS; ; durationMs *= 4) {
    const left = await serve(t);
    const right = await serve(t);
    const result = await generator.run({ ...job(left.url, right.url), durationMs });
    const isEnough = result.answered > RESPONSES_MIN;
    if (isEnough || durationMs >= DURATION_MAX_MS) {
      return { result, durationMs, seen: [left.seen, right.seen] };
    }
  }
}

/** Runs against a faulty server, for longer each time until the fault has occurred often enough. */
async function runWithFault(
  t: Test,
  generator: Generator,
  fault: Fault,
): Promise<{ result: LoadResult; seen: Seen }> {
  for (let durationMs = DURATION_MS; ; durationMs *= 4) {
    const { url, seen } = await serve(t, fault);
    const result = await generator.run({ ...job(url), durationMs });
    if (seen.requests > RESPONSES_MIN || durationMs >= DURATION_MAX_MS) return { result, seen };
  }
}

/** A URL that refuses connections: a client socket holds its port, so no server can take it. */
async function refusingUrl(t: Test): Promise<string> {
  const port = Number(new URL((await serve(t)).url).port);
  const holder = connect({ host: '127.0.0.1', port, localAddress: '127.0.0.1' });
  holder.on('error', () => undefined);
  t.teardown(() => holder.destroy());
  await once(holder, 'connect');
  return `http://127.0.0.1:${holder.localPort}`;
}

function latencyOf(result: LoadResult): LatencyHistogram {
  const latency = new LatencyHistogram();
  latency.merge(result.latency);
  return latency;
}

/** Sometimes returns a valid response that belongs to another device. */
const exchanged: Fault = (answer, response, count) => {
  const other = answers[(answers.indexOf(answer) + 1) % answers.length]!;
  if (count % 10 === 0) allow(other, response);
  return count % 10 === 0;
};
const wrongStatus: Fault = (_answer, response, count) => {
  response.statusCode = count % 10 === 0 ? 503 : 200;
  return false;
};
const wrongUser: Fault = (answer, response, count) => {
  if (count % 10 !== 0) return false;
  response.setHeader('x-halo-device', answer.device);
  response.setHeader('x-halo-user', 'mallory');
  response.end(answer.body);
  return true;
};
const cutBody: Fault = (answer, response, count) => {
  if (count % 10 !== 0) return false;
  response.setHeader('x-halo-device', answer.device);
  response.setHeader('x-halo-user', answer.user);
  response.end(answer.body.slice(0, -1));
  return true;
};
const closes: Fault = (_answer, response, count) => {
  if (count % 10 === 0) response.destroy();
  return count % 10 === 0;
};

function checkGenerator(name: string, make: (t: Test) => Generator): void {
  t.test(`${name} counts correct responses and spreads connections and credentials`, async (t) => {
    const generator = make(t);
    const { result, durationMs, seen } = await runForLongEnough(t, generator);
    const [left, right] = seen;
    matches(t, result, { errors: 0, wrong: 0, firstWrong: '' });
    t.ok(result.answered > RESPONSES_MIN, `${result.answered} answers`);
    const { elapsedMs } = result;
    t.ok(elapsedMs > 0.8 * durationMs && elapsedMs < durationMs + 5_000, `took ${elapsedMs} ms`);
    t.ok(result.generatorCpuMs > 0);
    const sent = left.requests + right.requests;
    t.ok(sent >= result.answered && sent <= result.answered + CONNECTIONS);
    t.ok(left.requests > 0 && right.requests > 0, 'both servers got requests');
    t.equal(new Set([...left.credentials, ...right.credentials]).size, answers.length);
    t.ok(latencyOf(result).count >= result.answered);
    const again = await generator.run(job((await serve(t)).url));
    matches(t, again, { errors: 0, wrong: 0 }, 'a second job counts from zero');
  });

  const faults: readonly (readonly [what: string, fault: Fault])[] = [
    ['the status', wrongStatus],
    ['the user', wrongUser],
    ['the body', cutBody],
  ];
  for (const [what, fault] of faults) {
    t.test(`${name} detects every response that is wrong in ${what}`, async (t) => {
      const { result, seen } = await runWithFault(t, make(t), fault);
      const expected = Math.floor(seen.requests / 10);
      t.ok(Math.abs(result.wrong - expected) <= CONNECTIONS, `${result.wrong} of ${expected}`);
      t.not(result.firstWrong, '');
    });
  }

  t.test(`${name} detects responses that belong to another request`, async (t) => {
    const { result } = await runWithFault(t, make(t), exchanged);
    t.ok(result.wrong > 0, `${result.wrong} wrong`);
  });

  t.test(`${name} counts connections that the server closes as errors`, async (t) => {
    const { result, seen } = await runWithFault(t, make(t), closes);
    const expected = Math.floor(seen.requests / 10);
    t.ok(result.errors >= expected * 0.5, `${result.errors} errors for ${expected}`);
  });

  t.test(`${name} reports an unreachable server`, async (t) => {
    // wrk fails at startup, while autocannon keeps trying.
    const run = make(t).run(job(await refusingUrl(t)));
    const result = await run.catch(() => ({ answered: 0, errors: 1 }));
    t.equal(result.answered, 0);
    t.ok(result.errors > 0);
  });
}

checkGenerator('autocannon', (t) => {
  const generator = new AutocannonGenerator();
  t.teardown(() => generator.stop());
  return generator;
});
if (WrkGenerator.isInstalled()) {
  checkGenerator('wrk', (t) => new WrkGenerator(t.testdir({})));
} else {
  reportMissing(t, 'wrk');
}

t.test('autocannon applies its rate across all connections', async (t) => {
  const { url } = await serve(t);
  const generator = new AutocannonGenerator();
  t.teardown(() => generator.stop());
  const seconds = 2;
  const ratePerSecond = 400;
  const result = await generator.run({ ...job(url), durationMs: 1_000 * seconds, ratePerSecond });
  const all = seconds * ratePerSecond;
  // A per-connection rate would give eight times as many, and a twice-divided rate an eighth.
  const isKept = result.answered >= all / 4 && result.answered <= 3 * all;
  t.ok(isKept, `${result.answered} responses in ${seconds} s`);
});

t.test('at a fixed rate, a slow response also counts for the requests it delayed', async (t) => {
  const slow: Fault = (answer, response, count) => {
    if (count !== 50) return false;
    setTimeout(() => allow(answer, response), 500);
    return true;
  };
  const { url } = await serve(t, slow);
  const generator = new AutocannonGenerator();
  t.teardown(() => generator.stop());
  const result = await generator.run({ ...job(url), durationMs: 2000, ratePerSecond: 800 });
  const latency = latencyOf(result);
  // 100 requests/s on that connection: 50 of them would have been sent within the half second.
  t.ok(latency.count >= result.answered + 45, `${latency.count} for ${result.answered} answers`);
});

t.test('credentials are divided among connections, and each gets at least one', async (t) => {
  const items = [0, 1, 2, 3, 4];
  t.strictSame(shareOf(items, 0, 2), [0, 2, 4]);
  t.strictSame(shareOf(items, 1, 2), [1, 3]);
  t.strictSame(shareOf(items, 7, 8), [2]);
  t.strictSame(
    [0, 1, 2, 3, 4].flatMap((index) => shareOf(items, index, 5)),
    items,
  );
});
