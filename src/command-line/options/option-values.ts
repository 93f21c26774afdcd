/**
 * Option value parsers. They are pure and strict, because a server that starts on a guessed value
 * fails much later. Each takes the option name as the user wrote it and throws `UsageError`. A
 * message repeats the value only if it cannot contain a secret.
 */
import { durationMs } from '#runtime/time/duration.js';
import { DAY_MS, HOUR_MS, MINUTE_MS, SECOND_MS } from '#runtime/time/units.js';

import ipaddr = require('ipaddr.js');

import type { Clock } from '#runtime/time/clock.js';
import { instantMs, isInstant } from '#runtime/time/instant.js';
import { UsageError } from '../program/exit-codes.js';
import type { GivenOptions } from './option-table.js';

export interface ListenAddress {
  /** An IP address or host name. IPv6 has no brackets. */
  readonly host: string;
  /** 0 selects a free port. */
  readonly port: number;
}

const PORT_MAX = 65_535;
const HOST_AND_PORT = /^(?:\[([0-9a-fA-F:.]+)\]|([A-Za-z0-9.-]+)):(\d{1,5})$/;

/** Reads `127.0.0.1:8080`, `[::1]:8080` or `name:8080`. */
export function parseListenAddress(origin: string, text: string): ListenAddress {
  const parts = HOST_AND_PORT.exec(text);
  const host = parts?.[1] ?? parts?.[2];
  const port = Number(parts?.[3]);
  const bracketed = parts?.[1] !== undefined;
  const numeric = host !== undefined && /^[0-9.]+$/.test(host);
  if (
    host === undefined ||
    port > PORT_MAX ||
    (bracketed && !ipaddr.IPv6.isValid(host)) ||
    (numeric && !ipaddr.IPv4.isValidFourPartDecimal(host))
  ) {
    throw new UsageError(
      `${origin} must be HOST:PORT, such as 127.0.0.1:8080, [::1]:8080, or 0.0.0.0:8080 for all ` +
        'interfaces',
    );
  }
  return { host, port };
}

/** Whether a host name or address is loopback. IPv6 can be with or without brackets. */
export function isLoopback(host: string): boolean {
  const name = host.replace(/^\[(.*)\]$/, '$1');
  if (name === 'localhost' || name.endsWith('.localhost')) return true;
  return ipaddr.isValid(name) && ipaddr.process(name).range() === 'loopback';
}

/** Whether a URL names this machine, so that no network, VPN or proxy is involved. */
export function isLoopbackUrl(url: string): boolean {
  return URL.canParse(url) && isLoopback(new URL(url).hostname);
}

interface DurationBounds {
  readonly minMs: number;
  readonly maxMs: number;
  /** The longest duration that a user is likely to mean, if `maxMs` is far above it. */
  readonly likelyMaxMs?: number;
}

const MONTH_DAYS = 30;
/** Users count in these numbers of months, even where that exceeds an option's range. */
const USUAL_MONTHS = [1, 2, 3, 4, 6, 9, 12, 18, 24, 36];

/** Whether a user who types this number with the unit `m` may mean months. */
function mayBeMonths(amount: number, { maxMs, likelyMaxMs = maxMs }: DurationBounds): boolean {
  const monthsMax = Math.floor(likelyMaxMs / (MONTH_DAYS * DAY_MS));
  return (amount >= 1 && amount <= monthsMax) || (monthsMax > 1 && USUAL_MONTHS.includes(amount));
}

/**
 * Parses `500ms`, `15s`, `2min`, `1h` or `7d` into milliseconds. The unit is required. `m` means
 * minutes too, but is rejected where it could mean months.
 */
export function parseDurationMs(origin: string, text: string, bounds: DurationBounds): number {
  const ms = durationMs(text, ['ms', 's', 'm', 'min', 'h', 'd']);
  if (Number.isNaN(ms)) {
    throw new UsageError(
      `${origin} must be a duration with a unit, such as 500ms, 15s, 2min, 1h or 7d`,
    );
  }
  const amount = Number.parseInt(text, 10);
  if (text.endsWith('m') && mayBeMonths(amount, bounds)) {
    // Whole years have 365 days, so that a retention period is not cut short.
    const days = Math.floor(amount / 12) * 365 + (amount % 12) * MONTH_DAYS;
    const longer =
      days * DAY_MS > bounds.maxMs ? `at most ${formatDuration(bounds.maxMs)}` : `${days}d`;
    throw new UsageError(
      `${origin}: ${text} can mean minutes or months. ` +
        `Write ${amount}min for minutes, or ${longer} for months`,
    );
  }
  if (ms < bounds.minMs || ms > bounds.maxMs) {
    const range = `${formatDuration(bounds.minMs)} to ${formatDuration(bounds.maxMs)}`;
    throw new UsageError(`${origin} must be ${range}`);
  }
  return ms;
}

/** 100 years are older than any audit record, but users give a date for more than a year ago. */
const AGO_BOUNDS = { minMs: 0, maxMs: 100 * 365 * DAY_MS, likelyMaxMs: 365 * DAY_MS };

/**
 * Parses a timestamp with an offset, a date (UTC, like all output) or an age such as `7d` into ms
 * since the Unix epoch.
 */
export function parseMomentMs(origin: string, text: string, clock: Pick<Clock, 'wallMs'>): number {
  if (/^\d+[a-z]+$/.test(text)) return clock.wallMs() - parseDurationMs(origin, text, AGO_BOUNDS);
  const whole = /t/i.test(text) ? text : `${text}T00:00:00Z`;
  if (isInstant(whole)) return instantMs(whole);
  const forms = '2026-01-31T12:00:00Z, a date such as 2026-01-31, or an age such as 7d';
  throw new UsageError(`${origin} must be a time such as ${forms}`);
}

/** The shortest form that `parseDurationMs` reads back as the same number. */
export function formatDuration(ms: number): string {
  for (const [unit, size] of Object.entries({
    d: DAY_MS,
    h: HOUR_MS,
    min: MINUTE_MS,
    s: SECOND_MS,
  })) {
    if (ms % size === 0 && ms >= size) return `${ms / size}${unit}`;
  }
  return `${ms}ms`;
}

/** Parses an integer within inclusive bounds. */
export function parseWholeNumber(
  origin: string,
  text: string,
  bounds: { readonly min: number; readonly max: number },
): number {
  const value = /^\d{1,16}$/.test(text) ? Number(text) : Number.NaN;
  if (Number.isNaN(value) || value < bounds.min || value > bounds.max) {
    throw new UsageError(`${origin} must be an integer from ${bounds.min} to ${bounds.max}`);
  }
  return value;
}

/** Ample for a proxy configuration, and bounds the comparisons per request. */
const NETWORKS_MAX = 256;

/** Parses and normalizes `10.0.0.0/8,fd00::/8`. A bare address is a single-host network. */
export function parseNetworks(origin: string, text: string): readonly string[] {
  const parts = text.split(',').map((part) => part.trim());
  if (parts.length > NETWORKS_MAX) {
    throw new UsageError(`${origin} accepts at most ${NETWORKS_MAX} networks`);
  }
  return parts.map((part) => {
    const network = readNetwork(part);
    if (network !== undefined) return network;
    throw new UsageError(`${origin} must be a list of networks such as 10.0.0.0/8,fd00::/8`);
  });
}

function readNetwork(text: string): string | undefined {
  if (/^[0-9.]+(\/\d{1,2})?$/.test(text)) {
    const [address = '', bits = '32'] = text.split('/');
    if (!ipaddr.IPv4.isValidFourPartDecimal(address) || Number(bits) > 32) return undefined;
    return `${ipaddr.IPv4.networkAddressFromCIDR(`${address}/${bits}`).toString()}/${Number(bits)}`;
  }
  const [address = '', bits = '128', ...rest] = text.split('/');
  const isWellFormed = rest.length === 0 && /^\d{1,3}$/.test(bits) && Number(bits) <= 128;
  if (!isWellFormed || !address.includes(':') || !ipaddr.IPv6.isValid(address)) return undefined;
  if (address.includes('%')) return undefined;
  return `${ipaddr.IPv6.networkAddressFromCIDR(`${address}/${bits}`).toString()}/${Number(bits)}`;
}

export function parseChoice<Choice extends string>(
  origin: string,
  text: string,
  choices: readonly Choice[],
): Choice {
  const choice = choices.find((one) => one === text);
  if (choice !== undefined) return choice;
  throw new UsageError(`${origin} must be one of ${choices.join(', ')}`);
}

/** Validates a file name. A URL is rejected without repeating it, as it may contain a password. */
export function parsePath(origin: string, text: string): string {
  if (/^[a-z][a-z0-9+.-]*:\/\//i.test(text)) {
    throw new UsageError(
      `${origin} must be a file name, not a URL: write the URL to a file with mode 0600`,
    );
  }
  if (text === '' || text.includes('\0')) throw new UsageError(`${origin} must be a file name`);
  return text;
}

/** Returns an option's validated file name, or undefined if the option is not given. */
export function readPath<Name extends string>(
  given: GivenOptions<Name>,
  name: Name,
): string | undefined {
  const text = given.text(name);
  return text === undefined ? undefined : parsePath(given.origin(name), text);
}
