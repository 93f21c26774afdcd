/** The final report of a load run, as a table and as JSON. */
import { arch, cpus, loadavg, release, totalmem } from 'node:os';
import { type FsyncTimes, fsyncTimes } from '../harness/disk.js';
import type { LoadOptions } from '../harness/options.js';
import type { Measured } from '../harness/rounds.js';
import type { RunContext } from '../harness/run-context.js';
import type { LoadDatabases } from '../servers/databases.js';
import { type FrontEnd, loggedFrontEnd } from '../servers/front-end.js';
import { figure, fixed, NOT_MEASURED, table } from './figures.js';

/** A target for a figure, and whether it was met. */
export interface Verdict {
  readonly what: string;
  readonly measured: number;
  /** 'below' excludes the limit itself. */
  readonly bound: 'at most' | 'at least' | 'below';
  readonly limit: number;
  readonly unit: string;
  readonly met: boolean;
  /** A miss fails the run even without `--enforce`. */
  readonly mandatory: boolean;
}

export interface Machine {
  readonly cores: number;
  readonly processor: string;
  readonly architecture: string;
  readonly memoryBytes: number;
  readonly kernel: string;
  readonly node: string;
  /** '' in a run without a database. */
  readonly postgres: string;
  /** The one-minute load average, including the run's own processes. */
  readonly loadAverage: number;
  /** Measured on the disk that holds the file backend's data. */
  readonly fsync: FsyncTimes;
  /** Measured on PostgreSQL's disk. Absent without a database. */
  readonly postgresFsync?: FsyncTimes;
}

/** Open-loop results for one request kind. Latency counts from when a request was due. */
export interface KindMeasured {
  readonly kind: string;
  readonly answered: number;
  readonly p50Ms: number;
  readonly p95Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
}

/** A figure that could not be measured is NaN, which is `null` in JSON. */
export interface LoadReport {
  readonly profile: string;
  readonly startedAt: string;
  readonly options: LoadOptions;
  readonly machine: Machine;
  /** The HTTP front end of the server under test. Absent if no server reported one. */
  readonly front?: FrontEnd;
  /** How this run differs from the usual method, such as a replaced or missing baseline. */
  readonly notes?: readonly string[];
  readonly measured: readonly Measured[];
  /** By kind of request, in profiles that send several. */
  readonly kinds?: readonly KindMeasured[];
  /** Figures that belong to no single server. A name ends with its unit, if any. */
  readonly facts: Readonly<Record<string, number>>;
  readonly verdicts: readonly Verdict[];
  /** Every mandatory verdict was met, and with `--enforce` every other one. */
  readonly ok: boolean;
}

export function verdict(
  what: string,
  measured: number,
  [bound, limit, unit]: readonly [Verdict['bound'], number, string],
  mandatory = false,
): Verdict {
  const met =
    bound === 'at most'
      ? measured <= limit
      : bound === 'at least'
        ? measured >= limit
        : measured < limit;
  return { what, measured, bound, limit, unit, met, mandatory };
}

/** Checks for every measured server: no incorrect or missing responses, and Halos's p95. */
export function mandatoryVerdicts(measured: readonly Measured[]): Verdict[] {
  return measured.flatMap(({ name, answered, wrong, errors, p95Ms }) => [
    verdict(`${name} responses`, answered, ['at least', 1, ''], true),
    verdict(`${name} incorrect responses`, wrong, ['at most', 0, ''], true),
    verdict(`${name} errors`, errors, ['at most', 0, ''], true),
    ...(name.startsWith(HALOS) ? [latencyVerdict(`${name} p95`, p95Ms)] : []),
  ]);
}

/** The one target on speed whose miss always fails a run. */
export function latencyVerdict(what: string, p95Ms: number): Verdict {
  return verdict(what, p95Ms, ['below', P95_LIMIT_MS, ' ms'], true);
}

/** Name prefix of the servers under test. The latency limit does not apply to baselines. */
export const HALOS = 'halos';
/** The highest p95 at which a gateway can still afford to check every request. */
export const P95_LIMIT_MS = 50;

/** Adds the run's options and machine details to a profile's results. */
export async function reportOf(
  options: LoadOptions,
  context: Pick<RunContext, 'directory' | 'startedAt' | 'notes'>,
  databases: LoadDatabases | undefined,
  found: Pick<LoadReport, 'facts' | 'verdicts'> &
    Partial<Pick<LoadReport, 'measured' | 'kinds' | 'front'>>,
): Promise<LoadReport> {
  const front = loggedFrontEnd(context.directory);
  return {
    profile: options.profile,
    startedAt: context.startedAt,
    options,
    machine: await machineFacts(context.directory, databases),
    ...(front === undefined ? {} : { front }),
    notes: context.notes,
    measured: [],
    ...found,
    ok: isOk(found.verdicts, options.enforce),
  };
}

/**
 * Machine details that affect the figures, without anything that identifies the machine. Runs an
 * fsync benchmark in `directory` and the database's, so do not call it during a measurement.
 */
export async function machineFacts(directory: string, databases?: LoadDatabases): Promise<Machine> {
  const all = cpus();
  return {
    cores: all.length,
    processor: all[0]?.model.trim() ?? 'unknown',
    architecture: arch(),
    memoryBytes: totalmem(),
    kernel: release().split('-')[0] ?? '',
    node: process.version,
    postgres: (await databases?.version()) ?? '',
    loadAverage: loadavg()[0] ?? Number.NaN,
    fsync: fsyncTimes(directory),
    ...(databases === undefined ? {} : { postgresFsync: fsyncTimes(databases.dataDirectory) }),
  };
}

export function isOk(verdicts: readonly Verdict[], enforce: boolean): boolean {
  return verdicts.every(({ met, mandatory }) => met || !(mandatory || enforce));
}

const FRONT_ENDS: Readonly<Record<FrontEnd, string>> = {
  native: 'native (uWebSockets.js)',
  portable: 'portable',
};

/** The report as text for a terminal. */
export function reportText(report: LoadReport): string {
  return [
    ...settingLines(report),
    ...machineLines(report.machine),
    ...(report.front === undefined ? [] : [`HTTP front end: ${FRONT_ENDS[report.front]}`]),
    ...(report.notes ?? []),
    '',
    ...serverTable(report.measured),
    ...kindTable(report.kinds ?? []),
    '',
    ...Object.entries(report.facts).map(([name, value]) => `${name}: ${figure(value)}`),
    ...report.verdicts.map(verdictLine),
    ...report.measured
      .filter(({ firstWrong }) => firstWrong !== '')
      .map(({ name, firstWrong }) => `first incorrect response from ${name}: ${firstWrong}`),
    report.ok ? 'ok' : 'FAILED',
  ].join('\n');
}

function settingLines(report: LoadReport): string[] {
  const { profile, options, startedAt } = report;
  const rate = options.rate === undefined ? 'maximum rate' : `${options.rate} requests/s`;
  const replicas = options.replicas === 1 ? '' : `, ${options.replicas} replicas`;
  const begin = `${profile} on ${options.backend}${replicas}`;
  if (options.streams !== undefined) return [`${begin}, ${options.streams} connections`, startedAt];
  if (options.devices === 0) {
    const clients = `${options.connections} clients, ${options.rounds} rounds`;
    return [`${begin}, ${clients}, ${options.durationSeconds} s each`, startedAt];
  }
  if (report.measured.length === 0) {
    return [`${begin}, ${options.devices} devices, ${options.durationSeconds} s`, startedAt];
  }
  return [
    `${begin}, ${options.devices} devices, ${options.connections} connections, ${rate}`,
    `${options.rounds} rounds, ${options.durationSeconds} s for each server; ` +
      `${options.generator}; ${startedAt}`,
  ];
}

function machineLines(machine: Machine): string[] {
  const postgres = machine.postgres === '' ? '' : `, PostgreSQL ${machine.postgres}`;
  const disk = ({ p50Ms, p99Ms }: FsyncTimes): string =>
    `${figure(p50Ms)} ms, p99 ${figure(p99Ms)}`;
  const other = machine.postgresFsync;
  return [
    `${machine.cores} cores (${machine.processor}), Node ${machine.node}${postgres}`,
    `load average ${figure(machine.loadAverage)}; fsync of 4 KiB ${disk(machine.fsync)}` +
      (other === undefined ? '' : `; PostgreSQL’s ${disk(other)}`),
  ];
}

const SERVER_COLUMNS = [
  ['server', ({ name }) => name],
  ['req/s', ({ requestsPerSecond }) => fixed(requestsPerSecond, 0)],
  ['p50 ms', ({ p50Ms }) => fixed(p50Ms, 2)],
  ['p95 ms', ({ p95Ms }) => fixed(p95Ms, 2)],
  ['p99 ms', ({ p99Ms }) => fixed(p99Ms, 2)],
  ['max ms', ({ maxMs }) => fixed(maxMs, 1)],
  ['err', ({ errors }) => String(errors)],
  ['wrong', ({ wrong }) => String(wrong)],
  ['CPU µs', ({ serverCpuUs }) => fixed(serverCpuUs, 2)],
  ['db µs', ({ databaseCpuUs }) => fixed(databaseCpuUs, 2)],
  ['cores', ({ serverCores }) => fixed(serverCores, 2)],
  ['gen.', ({ generatorCores }) => fixed(generatorCores, 2)],
  ['RSS MB', ({ rssBytes }) => fixed(rssBytes / 1e6, 0)],
] as const satisfies readonly (readonly [title: string, cell: (row: Measured) => string])[];

function serverTable(rows: readonly Measured[]): string[] {
  if (rows.length === 0) return [];
  const others = Math.max(...rows.map(({ otherCores }) => otherCores));
  const background = Number.isNaN(others) ? 'was not measured' : `used ${fixed(others, 2)} cores`;
  return [
    ...table(rows, SERVER_COLUMNS),
    'CPU and db: server and PostgreSQL time per request; cores and gen.: cores used by the',
    `server and the generator. Background load ${background}.`,
  ];
}

function kindTable(rows: readonly KindMeasured[]): string[] {
  return rows.length === 0
    ? []
    : table(rows, [
        ['requests', ({ kind }) => kind],
        ['responses', ({ answered }) => String(answered)],
        ['p50 ms', ({ p50Ms }) => fixed(p50Ms, 2)],
        ['p95 ms', ({ p95Ms }) => fixed(p95Ms, 2)],
        ['p99 ms', ({ p99Ms }) => fixed(p99Ms, 2)],
        ['max ms', ({ maxMs }) => fixed(maxMs, 1)],
      ]);
}

function verdictLine({ what, measured, bound, limit, unit, met, mandatory }: Verdict): string {
  const isMeasured = !Number.isNaN(measured);
  const unmet = isMeasured ? 'missed' : NOT_MEASURED.padEnd(6);
  const mark = met ? 'met   ' : mandatory ? 'FAILED' : unmet;
  const value = isMeasured ? `${figure(measured)}${unit}` : 'not measured';
  return `${mark}  ${what}: ${value}, target ${bound} ${figure(limit)}${unit}`;
}
