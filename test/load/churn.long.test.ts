import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import t, { type Test } from 'tap';
import { ChurnFleet, faultOf } from '#load/data/churn-fleet.js';
import type { LoadDevice } from '#load/data/devices.js';
import type { ChurnJob, ChurnResult } from '#load/generators/churn-process.js';
import { runJob } from '#load/generators/job-process.js';
import { matches } from '../fixtures/match.js';

/** Several times more than a run revokes, so some stay active even if enrollments are slow. */
const devices: LoadDevice[] = Array.from({ length: 100 }, (_, index) => ({
  id: `dev_${index}`,
  user: `user-${index}`,
  credential: `credential-${index}`,
}));

const allowed = ({ id, user }: LoadDevice): { status: number; body: string } => ({
  status: 200,
  body: JSON.stringify({ device: { id, user } }),
});
const refused = { status: 403, body: '{"code":"device_revoked"}' };

t.test('an acknowledged change applies to all later requests', async (t) => {
  const fleet = new ChurnFleet(devices.slice(0, 2), 2);
  const known = fleet.pick(0)!;
  const yes = allowed(known.device);
  t.equal(faultOf(known, known.state, yes), '');
  t.not(faultOf(known, known.state, refused), '', 'rejecting a live device is a fault');
  t.not(faultOf(known, 'live', allowed(devices[5]!)), '', 'a wrong identity is a fault');
  fleet.revoking(known);
  for (const sentAs of ['live', 'being-revoked'] as const) {
    t.equal(faultOf(known, sentAs, yes), '', 'may be allowed during revocation');
    t.equal(faultOf(known, sentAs, refused), '', 'or rejected');
    t.not(faultOf(known, sentAs, { status: 401, body: '{"code":"device_unknown"}' }), '');
  }
  fleet.wasRevoked(known);
  t.equal(faultOf(known, 'being-revoked', yes), '', 'sent before the response');
  t.not(faultOf(known, 'revoked', yes), '', 'sent after it');
  t.equal(faultOf(known, 'revoked', refused), '');
});

t.test('every replica is checked for changes that another has acknowledged', async (t) => {
  const fleet = new ChurnFleet(devices.slice(0, 2), 2);
  t.equal(fleet.nextPendingCheck(), undefined);
  const known = fleet.pick(0.99)!;
  fleet.revoking(known);
  t.strictSame(fleet.liveDevices, [devices[0]], 'no other device is revoked');
  fleet.wasRevoked(known);
  matches(t, fleet.nextPendingCheck(), { known, replica: 0 });
  matches(t, fleet.nextPendingCheck(), { known, replica: 1 });
  fleet.wasEnrolled(devices[7]!, 1);
  matches(t, fleet.nextPendingCheck(), { known: { device: devices[7] }, replica: 0 });
  t.equal(fleet.nextPendingCheck(), undefined);
  t.strictSame(fleet.liveDevices, [devices[0], devices[7]]);
  t.strictSame(fleet.revoked, [known.device]);
});

type Forgets = 'nothing' | 'revocations' | 'enrollments';

/** A minimal device server that can be configured to forget changes. */
class ToyServer {
  private readonly byCredential = new Map(devices.map((device) => [device.credential, device]));
  private readonly revoked = new Set<string>();
  private minted = 0;
  private readonly users = new Map<string, string>();

  constructor(private readonly forgets: Forgets) {}

  async answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    let text = '';
    for await (const chunk of request) text += String(chunk);
    const { url = '' } = request;
    const body = text === '' ? {} : JSON.parse(text);
    const say = (status: number, value: unknown): void => {
      response.statusCode = status;
      response.end(JSON.stringify(value));
    };
    if (url === '/api/v1/enrollment-tokens') {
      this.minted += 1;
      this.users.set(`token-${this.minted}`, body.user);
      say(201, { token: `token-${this.minted}` });
    } else if (url === '/api/v1/enroll') say(201, this.enroll(body.token));
    else if (url.endsWith('/revoke')) {
      if (this.forgets !== 'revocations') this.revoked.add(url.split('/')[4]!);
      say(200, {});
    } else this.authenticate(request, say);
  }

  private enroll(token: string): object {
    const user = this.users.get(token)!;
    const device = { id: `dev_of_${token}`, user };
    const credential = `credential-of-${token}`;
    if (this.forgets !== 'enrollments')
      this.byCredential.set(credential, { ...device, credential });
    return { device, credential };
  }

  private authenticate(
    { headers }: IncomingMessage,
    say: (status: number, value: unknown) => void,
  ): void {
    const device = this.byCredential.get((headers.authorization ?? '').slice('Bearer '.length));
    if (device === undefined) say(401, { code: 'device_unknown' });
    else if (this.revoked.has(device.id)) say(403, { code: 'device_revoked' });
    else say(200, { device: { id: device.id, user: device.user } });
  }
}

const TIMING = { ratePerSecond: 1_000, warmUpMs: 100, durationMs: 1_500 };
/** An open loop sends each request that is due, late if need be. */
const DUE = ((TIMING.warmUpMs + TIMING.durationMs) * TIMING.ratePerSecond) / 1_000;

const KINDS = [
  'authenticate',
  'authenticate, just revoked',
  'authenticate, just enrolled',
  'mint a token',
  'enroll',
  'revoke',
];
/** Some kinds follow a response, which a busy machine may deliver only after a short run. */
const SLOW_TIMING = { ratePerSecond: 400, warmUpMs: 100, durationMs: 10_000 };

/** A short run, or a slower and longer one if that did not reach every kind of request. */
async function churn(t: Test, forgets: Forgets): Promise<ChurnResult> {
  const result = await churnOnce(t, new ToyServer(forgets), TIMING);
  if (result.wrong > 0 || KINDS.every((kind) => result.kinds[kind])) return result;
  return churnOnce(t, new ToyServer(forgets), SLOW_TIMING);
}

async function churnOnce(t: Test, server: ToyServer, timing: typeof TIMING): Promise<ChurnResult> {
  const listening = createServer((request, response) => void server.answer(request, response));
  listening.listen(0, '127.0.0.1');
  await new Promise((resolve) => listening.once('listening', resolve));
  t.teardown(() => listening.closeAllConnections());
  t.teardown(() => listening.close());
  const url = `http://127.0.0.1:${(listening.address() as AddressInfo).port}`;
  const seed = Date.now();
  t.comment(`seed ${seed}`);
  const job = { urls: [url, url], adminToken: 'admin', devices, seed, ...timing };
  return runJob<ChurnJob, ChurnResult>({ script: './churn-process.js', job, withinMs: 60_000 });
}

t.test('a correct server passes the churn run', async (t) => {
  const result = await churn(t, 'nothing');
  matches(t, result, { wrong: 0, firstWrong: '', unavailable: 0, broken: 0 });
  t.ok(result.sent >= DUE, `${result.sent} sent`);
  for (const kind of KINDS) t.ok(result.kinds[kind], kind);
  t.ok(result.revoked.length > 0 && result.live.length > 0);
});

t.test('a server that forgets revocations or enrollments is detected', async (t) => {
  matches(t, await churn(t, 'revocations'), {
    firstWrong: /just revoked: A revoked device got 200/,
  });
  matches(t, await churn(t, 'enrollments'), {
    firstWrong: /An active device got 401/,
  });
});
