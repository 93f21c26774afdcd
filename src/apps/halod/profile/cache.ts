/**
 * The profile that this device last received. Its user can edit the file, so the settings are
 * validated again on every use, and a damaged file counts as no profile.
 */
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { ProfileClient } from '#coding-agents/profiles/client-version.js';
import type { ProfileReport } from '#coding-agents/profiles/delivery.js';
import type { ClientSettings } from '#coding-agents/profiles/user-profile.js';
import { isRecord, parseObject } from '#runtime/json.js';
import { decodeText } from '#runtime/text/decode-text.js';
import type { Device } from '../device.js';
import type { Contact, StateDirectory } from '../state.js';

/** What Claude Code accepts from its helper. */
export const SETTINGS_BYTES_MAX = 1_048_576;

export interface Cache {
  /** The device ID. */
  readonly id: string;
  /** When the server last confirmed the settings. */
  readonly checkedAtMs: number;
  readonly settings: ClientSettings;
  readonly report: ProfileReport;
  /** Identifies the program that each reported version came from. */
  readonly programs: { readonly [Client in ProfileClient]?: string | undefined };
}

export function cachePath(state: StateDirectory): string {
  return join(state.profilePath, 'cache.json');
}

export function readCache(state: StateDirectory, id: string): Cache | undefined {
  try {
    const saved = readJsonFile(cachePath(state));
    const { checkedAtMs, settings, report, programs } = saved;
    const isWhole =
      typeof checkedAtMs === 'number' &&
      [settings, programs].every(isRecord) &&
      isRecord(report) &&
      Object.values(report).every((fact) => typeof fact === 'string');
    return isWhole && saved['id'] === id ? (saved as unknown as Cache) : undefined;
  } catch {
    return undefined;
  }
}

/** Also true after the server has lost its profiles, until the device has removed its own. */
export function usesProfile(
  { identity }: Device,
  state: StateDirectory,
  contact: Contact,
): boolean {
  return contact.hasProfile === true || readCache(state, identity.id)?.report.version !== undefined;
}

/** Throws unless it is a regular file with a JSON object, because a named pipe would block. */
export function readJsonFile(path: string): Readonly<Record<string, unknown>> {
  const file = statSync(path);
  if (!file.isFile()) throw new Error(`${path} is not a regular file`);
  if (file.size > SETTINGS_BYTES_MAX) throw new Error(`${path} is larger than 1 MB`);
  const found = parseObject(decodeText(readFileSync(path)).trim() || '{}');
  if (found === undefined) throw new Error(`${path} does not contain a JSON object`);
  return found;
}
