/**
 * The single list of load profiles. `--list`, `--help` and the unknown-profile error derive from
 * it, and `../run.ts` does not compile without a function for each name.
 */

/** A profile's description and default options. */
export interface ProfileEntry {
  readonly name: string;
  /** The heading of its table on the performance page. */
  readonly title: string;
  /** One line, for `--list` and under that heading. */
  readonly summary: string;
  readonly backend: 'file' | 'postgres';
  readonly replicas: number;
  readonly connections: number;
  /** Requests/s. If omitted, the profile runs at maximum rate or determines its own. */
  readonly rate?: number;
  readonly durationSeconds: number;
  readonly rounds: number;
  /** 0 if the profile uses no devices. */
  readonly devices: number;
  /** Kill list WebSocket connections, for profiles that use them. */
  readonly streams?: number;
  /** Budget subjects, for profiles that scale their number. */
  readonly subjects?: number;
  /** Audit records, for profiles that scale their number. */
  readonly records?: number;
  /** The round trip to PostgreSQL, for a profile that needs one. */
  readonly databaseDelayMs?: number;
  /** Backend, replicas, connections and rounds cannot be overridden. */
  readonly fixed?: true;
}

const SERVERS_IN_TURN = { backend: 'file', replicas: 1, connections: 64, rounds: 3 } as const;
const ONE_ROUND = { connections: 64, rounds: 1, devices: 1_000, fixed: true } as const;

export const PROFILES = [
  {
    ...SERVERS_IN_TURN,
    name: 'conversation',
    title: 'A coding agent’s model calls',
    summary: 'conversations of 290 KB, and of 2 MB with images, through a new setup’s gateway',
    connections: 40,
    durationSeconds: 15,
    devices: 0,
  },
  {
    ...SERVERS_IN_TURN,
    name: 'restart',
    title: 'A restart',
    summary: 'time, CPU and memory until a restarted `halo up` is ready',
    connections: 1,
    rounds: 7,
    durationSeconds: 7,
    devices: 0,
  },
  {
    ...SERVERS_IN_TURN,
    name: 'device-auth',
    title: 'Device authentication',
    summary: 'device authentication at saturation, compared with three baselines',
    durationSeconds: 9,
    devices: 1_000,
  },
  {
    ...SERVERS_IN_TURN,
    name: 'session-auth',
    title: 'Session authentication',
    summary: 'user session checks, compared with device authentication and bare uWebSockets.js',
    durationSeconds: 9,
    devices: 1_000,
  },
  {
    ...SERVERS_IN_TURN,
    name: 'agent-auth',
    title: 'Agent authentication',
    summary: 'agent token checks, compared with device authentication on the same server',
    durationSeconds: 9,
    devices: 1_000,
  },
  {
    ...SERVERS_IN_TURN,
    name: 'token-exchange',
    title: 'Token exchange',
    summary: 'audited exchanges, compared with oidc-provider and with many expired replay rows',
    durationSeconds: 9,
    devices: 0,
    subjects: 1_000_000,
  },
  {
    ...SERVERS_IN_TURN,
    name: 'device-scale',
    title: 'Scaling to a million devices',
    summary: 'CPU, startup time and memory with a million devices, compared with a thousand',
    durationSeconds: 9,
    devices: 1_000_000,
  },
  {
    ...SERVERS_IN_TURN,
    name: 'fleet',
    title: 'Fleet posture',
    summary: 'posture enforcement, authentication while 100,000 devices report, and startup time',
    durationSeconds: 15,
    rounds: 5,
    devices: 100_000,
  },
  {
    ...SERVERS_IN_TURN,
    name: 'holds',
    title: 'Budget holds',
    summary: 'holds on one subject, compared with one SQL UPDATE per hold',
    durationSeconds: 9,
    devices: 0,
  },
  {
    ...SERVERS_IN_TURN,
    name: 'gateway',
    title: 'Model gateway',
    summary:
      'halo-gateway with authentication and a budget, compared with a bare proxy and Portkey',
    durationSeconds: 9,
    devices: 0,
  },
  {
    ...SERVERS_IN_TURN,
    name: 'recording',
    title: 'Call records',
    summary: 'CPU time of a gateway and its server per call, with call records and without',
    durationSeconds: 9,
    devices: 0,
  },
  {
    ...SERVERS_IN_TURN,
    name: 'gateway-soak',
    title: 'Gateway soak',
    summary: 'a gateway’s memory during half an hour of calls',
    backend: 'postgres',
    connections: 8,
    rounds: 1,
    durationSeconds: 1_800,
    devices: 0,
  },
  {
    ...SERVERS_IN_TURN,
    name: 'reports',
    title: 'Spend reports',
    summary: 'reports on 400 days of totals and 1,000 calls per user',
    backend: 'postgres',
    connections: 4,
    durationSeconds: 9,
    devices: 1_000,
  },
  {
    ...SERVERS_IN_TURN,
    name: 'gateway-tools',
    title: 'MCP and egress proxies',
    summary: 'tool calls and a tunnel through halo-gateway, compared with bare proxies',
    connections: 1,
    durationSeconds: 9,
    devices: 0,
  },
  {
    ...SERVERS_IN_TURN,
    name: 'shadow-reserve',
    title: 'Shadow traffic reservations',
    summary: 'halo-shadow reservations on one budget, compared with one SQL UPDATE per job',
    durationSeconds: 9,
    devices: 0,
  },
  {
    ...SERVERS_IN_TURN,
    name: 'usage',
    title: 'Usage reporting',
    summary: 'usage records for one subject, single and batched, compared with one upsert each',
    durationSeconds: 9,
    devices: 0,
  },
  {
    ...SERVERS_IN_TURN,
    name: 'budget-check',
    title: 'Budget checks',
    summary: 'budget checks with few and with many subjects, compared with two baselines',
    durationSeconds: 9,
    devices: 0,
    subjects: 100_000,
  },
  {
    ...ONE_ROUND,
    name: 'device-auth-churn',
    title: 'Authentication during device churn',
    summary: 'two replicas at a steady rate while devices are enrolled and revoked',
    backend: 'postgres',
    replicas: 2,
    rate: 5_000,
    durationSeconds: 20,
  },
  {
    ...ONE_ROUND,
    name: 'overload',
    title: 'Load shedding',
    summary: 'latency of accepted and rejected requests at twice the server’s capacity',
    backend: 'file',
    replicas: 1,
    durationSeconds: 10,
  },
  {
    ...ONE_ROUND,
    name: 'kill-fanout',
    title: 'Kill propagation',
    summary: 'time for a kill to reach thousands of gateway connections on two replicas',
    backend: 'postgres',
    replicas: 2,
    durationSeconds: 20,
    streams: 5_000,
  },
  {
    ...ONE_ROUND,
    name: 'reconnect-storm',
    title: 'Mass reconnection',
    summary: 'recovery of thousands of gateway connections after a disconnect or a restart',
    backend: 'postgres',
    replicas: 2,
    durationSeconds: 20,
    streams: 5_000,
  },
  {
    ...ONE_ROUND,
    name: 'idle-streams',
    title: 'Idle gateway connections',
    summary: 'memory and CPU cost of thousands of idle WebSocket connections',
    backend: 'postgres',
    replicas: 1,
    durationSeconds: 20,
    streams: 10_000,
  },
  {
    ...ONE_ROUND,
    name: 'decisions',
    title: 'Authorization decisions',
    summary: 'audited decisions on two replicas, at a steady rate and at saturation',
    backend: 'postgres',
    replicas: 2,
    rate: 1_000,
    durationSeconds: 15,
    devices: 0,
  },
  {
    ...SERVERS_IN_TURN,
    name: 'mandates',
    title: 'Mandates',
    summary: 'CPU time of a redemption, and of other decisions with 10,000 stored mandates',
    durationSeconds: 14,
    rounds: 7,
    devices: 0,
  },
  {
    ...SERVERS_IN_TURN,
    name: 'releases',
    title: 'Experiments',
    summary: 'cost of outcome reports, OpenFeature evaluations and controller ticks',
    durationSeconds: 30,
    rounds: 5,
    devices: 0,
  },
  {
    ...ONE_ROUND,
    name: 'enqueue',
    title: 'Audit event writes',
    summary: 'batched durable writes of audit events, compared with one INSERT per transaction',
    backend: 'postgres',
    replicas: 1,
    connections: 256,
    durationSeconds: 10,
    rounds: 5,
    devices: 0,
  },
  {
    ...ONE_ROUND,
    name: 'chain-drain',
    title: 'Audit log appends',
    summary: 'batched appends from the outbox, compared with locking the head for each record',
    backend: 'postgres',
    replicas: 1,
    connections: 16,
    durationSeconds: 10,
    rounds: 5,
    devices: 0,
  },
  {
    ...SERVERS_IN_TURN,
    name: 'scim',
    title: 'SCIM provisioning',
    summary: 'user creation, bulk import, and the cost of large groups and directories',
    backend: 'postgres',
    durationSeconds: 60,
    devices: 0,
  },
  {
    ...SERVERS_IN_TURN,
    name: 'scim-scale',
    title: 'Scaling to 100,000 users',
    summary: 'startup time and memory that SCIM users add, compared with an empty directory',
    durationSeconds: 60,
    devices: 0,
    subjects: 100_000,
  },
  {
    ...ONE_ROUND,
    name: 'archives',
    title: 'Audit archives',
    summary: 'search and export of a month of archives, and their effect on decisions',
    backend: 'file',
    replicas: 1,
    // How long the export runs.
    durationSeconds: 8,
    devices: 0,
    records: 5_000_000,
  },
  {
    ...ONE_ROUND,
    name: 'verify',
    title: 'Audit log verification',
    summary: 'halo-verify on a million records, compared with raw Ed25519 on all cores',
    backend: 'file',
    replicas: 1,
    durationSeconds: 60,
    rounds: 1,
    devices: 0,
  },
  {
    ...ONE_ROUND,
    name: 'import',
    title: 'Import into PostgreSQL',
    summary: 'import of devices and audit records, compared with halo-verify plus COPY',
    backend: 'postgres',
    replicas: 1,
    // Only a time limit: the import runs to completion, which can be slow on a shared machine.
    durationSeconds: 300,
    devices: 1_000_000,
  },
  {
    ...ONE_ROUND,
    name: 'round-trips',
    title: 'A database across a network',
    summary: 'round trips and statements of each frequent request, and of an idle replica',
    backend: 'postgres',
    replicas: 3,
    rate: 10,
    connections: 10,
    databaseDelayMs: 30,
    durationSeconds: 15,
    devices: 20,
  },
  {
    ...ONE_ROUND,
    name: 'halod',
    title: 'The device daemon',
    summary: 'memory of an idle halod, compared with an empty Node process',
    backend: 'file',
    replicas: 1,
    durationSeconds: 30,
    devices: 0,
  },
  {
    ...ONE_ROUND,
    name: 'hook',
    title: 'Hooks of coding agents',
    summary: 'the time of halod hook over HTTPS, compared with an empty Node process',
    backend: 'file',
    replicas: 1,
    durationSeconds: 20,
    devices: 0,
  },
  {
    ...SERVERS_IN_TURN,
    name: 'soak',
    title: 'Memory over time',
    summary: 'a steady mix of API calls, and the heap of each thread after garbage collection',
    rate: 100,
    rounds: 1,
    durationSeconds: 1_800,
    devices: 0,
  },
  {
    ...SERVERS_IN_TURN,
    name: 'console',
    title: 'The web console',
    summary: 'first pages with 100,000 devices, and device authentication with 50 open consoles',
    durationSeconds: 27,
    devices: 100_000,
  },
  {
    ...SERVERS_IN_TURN,
    name: 'company',
    title: 'A company’s month',
    summary: 'disk, memory, restart time and the console after each working day of a company',
    rounds: 1,
    durationSeconds: 1_800,
    devices: 100,
  },
  {
    ...SERVERS_IN_TURN,
    name: 'company-scale',
    title: 'A company of 1,000',
    summary: 'a working day and the console with 1,000 engineers, compared with 100',
    backend: 'postgres',
    rounds: 5,
    durationSeconds: 3_600,
    devices: 1_000,
    fixed: true,
  },
  {
    ...SERVERS_IN_TURN,
    name: 'waits',
    title: 'What users wait for',
    summary: 'backups, a restore, searches, edits, commands and screens, with the longest first',
    // Only a time limit.
    durationSeconds: 300,
    devices: 100,
    records: 140_000,
  },
] as const satisfies readonly ProfileEntry[];

export type Profile = (typeof PROFILES)[number]['name'];

export function profileNamed(name: string): (ProfileEntry & { name: Profile }) | undefined {
  return PROFILES.find((profile) => profile.name === name);
}

/** One line per profile, with its name and summary. */
export function profileList(): string {
  const width = Math.max(...PROFILES.map(({ name }) => name.length));
  return PROFILES.map(({ name, summary }) => `${name.padEnd(width)}  ${summary}`).join('\n');
}
