/** The calls of the fleet actor: storing devices' reports, and reading their posture and counts. */

import type { CoverageState } from '#coding-agents/coverage.js';
import type { KeyPage } from '#http/routes/paging.js';
import type { Info } from '#http/schema/info.js';
import type { ForgetCredentials, StillAllowed } from '#identity/auth-cache.js';
import { actor, broadcast, read, write } from '#runtime/actors/contract.js';
import type { OutdatedDevices } from './outdated.js';
import { POINTER_CALLS } from './pointer/contract.js';
import { PROFILE_CALLS } from './profiles/contract.js';
import type {
  devicePosture,
  fleetDevice,
  fleetSummary,
  POSTURES,
  reason,
  report,
  reportReceipt,
  userPosture,
} from './schemas.js';

export type Posture = (typeof POSTURES)[number];
export type Reason = Info<typeof reason>;
export type Report = Info<typeof report>;
export type ReportReceipt = Info<typeof reportReceipt>;
export type DevicePosture = Info<typeof devicePosture>;
export type UserPosture = Info<typeof userPosture>;
export type FleetDevice = Info<typeof fleetDevice>;
export type FleetSummary = Info<typeof fleetSummary>;

/** The kind of report that posture is evaluated on. */
export const DEVICE_KIND = 'device';
/** The most kinds of report that one reporter can have. */
export const KINDS_MAX = 8;
/** The prefix of a device's `reporter`, followed by the device ID. */
export const DEVICE_REPORTER = 'device:';
/** The audience that an agent token needs to report. */
export const REPORTS_AUDIENCE = 'halo:reports';

/** A report to store. The caller has authenticated the reporter and validated the facts. */
export type PutReport = Omit<Report, 'receivedAtMs'>;

/** One page of reports. `after` is a `reportKey`. */
export interface ListReports extends KeyPage {
  readonly kind?: string | undefined;
  readonly reporter?: string | undefined;
}

/** One page of the unrevoked devices that match every filter, in enrollment order. */
export interface ListFleetDevices {
  readonly limit: number;
  /** Ordinal of the last device of the previous page; 0 for the first page. */
  readonly after: number;
  readonly posture?: Posture | 'not_compliant' | undefined;
  readonly release?: FleetDevice['release'] | undefined;
  readonly reporting?: 'fresh' | 'silent' | undefined;
  readonly platform?: string | undefined;
  readonly version?: string | undefined;
  readonly user?: string | undefined;
  /** Distinct device IDs. */
  readonly ids?: readonly string[] | undefined;
  readonly agent?: string | undefined;
  /** The hook state of `agent`, or of any coding agent if `agent` is absent. */
  readonly coverage?: CoverageState | undefined;
  /** The beginning of the name, ID or user, in lowercase. */
  readonly prefix?: string | undefined;
  /** Any part of the name or user, or the beginning of the ID, in lowercase. */
  readonly part?: string | undefined;
}

/** A page of devices. Its cursor, `next`, is valid only within `epoch`. */
export interface FleetDevicePage {
  readonly items: readonly FleetDevice[];
  readonly next?: number;
  readonly epoch: string;
}

/** Returns a report's key, which sorts by reporter and then kind. Neither contains a tab. */
export function reportKey({ reporter, kind }: Pick<Report, 'reporter' | 'kind'>): string {
  return `${reporter}\t${kind}`;
}

/** The fleet actor runs on the thread of the devices actor, whose views it shares. */
export const fleet = actor(
  'fleet',
  { threadIndex: 0, broadcast: broadcast<ForgetCredentials>() },
  {
    /** Like the devices actor's call, but also fails unless the device is compliant. */
    authenticate: read<string, string>(),
    /** Whether cached results are still valid: see `http/forward-auth/`. */
    stillAllowed: read<void, StillAllowed>({ shared: true }),
    /** With `ofUser`, another user's device is `device_not_found`. */
    devicePosture: read<{ readonly id: string; readonly ofUser?: string }, DevicePosture>(),
    userPosture: read<string, UserPosture>(),
    devices: read<ListFleetDevices, FleetDevicePage>(),
    reports: read<ListReports, readonly Report[]>(),
    summary: read<void, FleetSummary>({ shared: true }),
    /** The devices with an older `halod` than the server, as of the last background count. */
    outdated: read<void, OutdatedDevices>({ shared: true }),
    /** Stores a report. It can end compliance, so the response waits for read leases. */
    putReport: write<PutReport, ReportReceipt>({ revokes: true }),
    ...POINTER_CALLS,
    ...PROFILE_CALLS,
  },
);
