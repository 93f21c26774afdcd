/**
 * Generator process for `device-auth-churn`: an open loop over all replicas that enrolls and
 * revokes devices while others authenticate. Later requests check that every replica is consistent
 * with earlier responses.
 */
import { ChurnFleet, type FleetDevice, faultOf } from '../data/churn-fleet.js';
import { DEVICE_AUTH_PATH, type LoadDevice } from '../data/devices.js';
import { type KindSamples, KindTally } from '../report/kind-tally.js';
import { seededFractions } from '../report/statistics.js';
import { HttpConnections, type HttpResponse } from './http-connections.js';
import { serveJobs } from './job-process.js';
import { awaitResponses, nowMs, OpenLoop } from './open-loop.js';

export interface ChurnJob {
  readonly urls: readonly string[];
  readonly adminToken: string;
  readonly devices: readonly LoadDevice[];
  readonly ratePerSecond: number;
  /** Warm-up requests are validated but not measured. */
  readonly warmUpMs: number;
  readonly durationMs: number;
  readonly seed: number;
}

export interface ChurnResult {
  readonly kinds: KindSamples;
  readonly sent: number;
  readonly wrong: number;
  readonly firstWrong: string;
  /** 503 responses with any code: not a security failure, but a valid request was denied. */
  readonly unavailable: number;
  readonly firstUnavailable: string;
  /** Broken connections and requests without a response. */
  readonly broken: number;
  readonly lateP99Ms: number;
  readonly generatorCpuMs: number;
  readonly elapsedMs: number;
  readonly live: readonly LoadDevice[];
  readonly revoked: readonly LoadDevice[];
}

/** Fractions of all requests: enrollments, revocations and invalid credentials. */
const ENROLLMENTS = 0.01;
const REVOCATIONS = 0.01;
const INVALID_CREDENTIALS = 0.001;
/** At 5,000 requests/s, a latency of 50 ms needs 250 connections. A stall uses all of them. */
const CONNECTIONS_PER_REPLICA = 256;

class Churn {
  readonly fleet: ChurnFleet;
  readonly loop: OpenLoop;
  tally = new KindTally();
  sent = 0;
  wrong = 0;
  firstWrong = '';
  unavailable = 0;
  firstUnavailable = '';
  broken = 0;
  out = 0;
  private readonly replicas: HttpConnections[];
  private readonly fraction: () => number;
  private serial = 0;

  constructor(private readonly job: ChurnJob) {
    this.fleet = new ChurnFleet(job.devices, job.urls.length);
    this.fraction = seededFractions(job.seed);
    this.replicas = job.urls.map(
      (url) => new HttpConnections(new URL(url), CONNECTIONS_PER_REPLICA),
    );
    this.loop = new OpenLoop(job.ratePerSecond, (dueMs) => this.next(dueMs));
  }

  async open(): Promise<void> {
    await Promise.all(this.replicas.map((replica) => replica.fill()));
  }

  stop(): void {
    for (const replica of this.replicas) replica.stop();
  }

  private next(dueMs: number): void {
    const draw = this.fraction();
    const replica = Math.floor(this.fraction() * this.replicas.length);
    if (draw < ENROLLMENTS) this.mint(replica, dueMs);
    else if (draw < ENROLLMENTS + REVOCATIONS) this.revoke(replica, dueMs);
    else if (draw < ENROLLMENTS + REVOCATIONS + INVALID_CREDENTIALS) this.guess(replica, dueMs);
    else this.authenticateAny(replica, dueMs);
  }

  private authenticateAny(replica: number, dueMs: number): void {
    const pending = this.fleet.nextPendingCheck();
    if (pending !== undefined) {
      const isRevoked = pending.known.state === 'revoked';
      const kind = isRevoked ? 'authenticate, just revoked' : 'authenticate, just enrolled';
      this.authenticate(kind, pending.known, pending.replica, dueMs);
      return;
    }
    const known = this.fleet.pick(this.fraction());
    if (known !== undefined) this.authenticate('authenticate', known, replica, dueMs);
  }

  private authenticate(kind: string, known: FleetDevice, replica: number, dueMs: number): void {
    let sentAs = known.state;
    const text = (): string => {
      sentAs = known.state;
      return authentication(known.device.credential, '192.0.2.1');
    };
    this.send(kind, replica, dueMs, text, (response) => faultOf(known, sentAs, response));
  }

  /**
   * Sends an unknown credential from a new address, because the rate limiter counts per address.
   */
  private guess(replica: number, dueMs: number): void {
    this.serial += 1;
    const { serial } = this;
    const address = `10.${(serial >> 16) & 255}.${(serial >> 8) & 255}.${serial & 255}`;
    const guessed = `halo_device_${String(serial).padStart(49, '0')}`;
    this.send(
      'guess',
      replica,
      dueMs,
      () => authentication(guessed, address),
      ({ status, body }) =>
        status === 401 && body.includes('"code":"device_unknown"')
          ? ''
          : `An invalid credential got ${status}`,
    );
  }

  private revoke(replica: number, dueMs: number): void {
    const known = this.fleet.pick(this.fraction());
    if (known === undefined) return;
    this.fleet.revoking(known);
    const path = `/api/v1/devices/${known.device.id}/revoke`;
    const text = (): string => this.post(path, { reason: 'load run' }, this.job.adminToken);
    this.send('revoke', replica, dueMs, text, ({ status, body }) => {
      if (status !== 200) return `A revocation got ${status} ${body}`;
      this.fleet.wasRevoked(known);
      return '';
    });
  }

  private mint(replica: number, dueMs: number): void {
    this.serial += 1;
    const user = `churn-user-${this.serial}@example.com`;
    const text = (): string =>
      this.post('/api/v1/enrollment-tokens', { user }, this.job.adminToken);
    this.send('mint a token', replica, dueMs, text, ({ status, body }) => {
      if (status !== 201) return `Minting a token got ${status} ${body}`;
      const { token } = JSON.parse(body) as { token: string };
      // A token issued by one replica must be valid on all of them.
      this.enroll(Math.floor(this.fraction() * this.replicas.length), user, token);
      return '';
    });
  }

  private enroll(replica: number, user: string, token: string): void {
    const device = { token, name: `churn ${user}`, platform: 'linux' };
    const text = (): string => this.post('/api/v1/enroll', device);
    this.send('enroll', replica, nowMs(), text, ({ status, body }) => {
      if (status !== 201) return `An enrollment got ${status} ${body}`;
      const enrolled = JSON.parse(body) as {
        device: { id: string; user: string };
        credential: string;
      };
      const { id } = enrolled.device;
      if (enrolled.device.user !== user) return `An enrollment of ${user} got ${body}`;
      this.fleet.wasEnrolled({ id, user, credential: enrolled.credential }, replica);
      return '';
    });
  }

  private send(
    kind: string,
    replica: number,
    dueMs: number,
    text: () => string,
    validate: (response: HttpResponse) => string,
  ): void {
    this.sent += 1;
    this.out += 1;
    const { tally } = this;
    this.replicas[replica]?.send({
      text,
      answered: (response) => {
        this.out -= 1;
        tally.record(kind, nowMs() - dueMs);
        this.tallyResponse(kind, response, validate);
        this.loop.sendDue();
      },
    });
  }

  private tallyResponse(
    kind: string,
    response: HttpResponse,
    validate: (response: HttpResponse) => string,
  ): void {
    if (response.status === 0) this.broken += 1;
    else if (response.status === 503) {
      this.unavailable += 1;
      if (this.firstUnavailable === '') this.firstUnavailable = `${kind}: ${response.body}`;
    } else {
      const fault = validate(response);
      if (fault === '') return;
      this.wrong += 1;
      if (this.firstWrong === '') this.firstWrong = `${kind}: ${fault}`;
    }
  }

  private post(path: string, body: object, token?: string): string {
    const json = JSON.stringify(body);
    const authorization = token === undefined ? '' : `authorization: Bearer ${token}\r\n`;
    return (
      `POST ${path} HTTP/1.1\r\nhost: load\r\n${authorization}content-type: application/json\r\n` +
      `content-length: ${json.length}\r\nx-forwarded-for: 192.0.2.2\r\n\r\n${json}`
    );
  }
}

function authentication(credential: string, address: string): string {
  return (
    `GET ${DEVICE_AUTH_PATH} HTTP/1.1\r\nhost: load\r\nauthorization: Bearer ${credential}\r\n` +
    `x-forwarded-for: ${address}\r\n\r\n`
  );
}

async function run(job: ChurnJob): Promise<ChurnResult> {
  const churn = new Churn(job);
  await churn.open();
  await churn.loop.run(job.warmUpMs);
  await awaitResponses(() => churn.out);
  churn.tally = new KindTally();
  churn.loop.late.clear();
  const cpuBefore = process.cpuUsage();
  const startedMs = nowMs();
  await churn.loop.run(job.durationMs);
  await awaitResponses(() => churn.out);
  const cpu = process.cpuUsage(cpuBefore);
  const elapsedMs = nowMs() - startedMs;
  churn.stop();
  const { sent, wrong, firstWrong, unavailable, firstUnavailable, fleet } = churn;
  return {
    kinds: churn.tally.samples(),
    sent,
    wrong,
    firstWrong,
    unavailable,
    firstUnavailable,
    broken: churn.broken + churn.out,
    lateP99Ms: churn.loop.late.percentile(99) / 1000,
    generatorCpuMs: (cpu.user + cpu.system) / 1000,
    elapsedMs,
    live: fleet.liveDevices,
    revoked: fleet.revoked,
  };
}

serveJobs(run);
