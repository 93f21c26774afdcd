/**
 * `halod token --usage`: returns the headers that Claude Code sends with its telemetry. Their only
 * credential is the usage token, which can do nothing but report usage.
 */
import { SETUP_PARTS } from '#coding-agents/registry/setup.js';
import { tableOrEmpty } from '#coding-agents/settings/read-settings.js';
import { HOUR_MS } from '#runtime/time/units.js';
import type { Device } from '../../device.js';
import { homeOf } from '../../home.js';
import type { DeviceContext } from '../installations.js';
import { noteVariable } from './collectors.js';
import { refreshUsage, savedUsage } from './saved.js';

/** How long a saved token must still last. The client reuses the headers for about half an hour. */
const REMAINING_MS_MIN = HOUR_MS;
/**
 * The timeout for renewing the token, which is needed only after a week without upkeep. The client
 * waits for this at most when it exits.
 */
const ATTEMPT_MS = 1_000;

export async function usageHeaders(
  device: Device,
  context: DeviceContext,
): Promise<Record<string, string>> {
  const { state, environment, host } = context;
  const part = Object.values(SETUP_PARTS).find((one) => one.usage !== undefined);
  if (part?.usage === undefined) return {};
  const { usage } = part;
  // The client sends the same headers to every collector, and they would replace that one's own.
  if (usage.exportsElsewhere(environment, device.identity.url)) return {};
  // Only this helper sees what the settings leave of a session's own telemetry. Upkeep then yields.
  const variable = usage.conflictIn({ env: { ...environment } }, true);
  if (variable !== undefined) await noteVariable(variable, context).catch(() => undefined);
  const saved = await savedUsage(state);
  const isFresh = Date.parse(saved.expiresAt ?? '') > host.clock.wallMs() + REMAINING_MS_MIN;
  const { token } = isFresh
    ? saved
    : await refreshUsage(device, context, ATTEMPT_MS).catch(() => saved);
  if (token === undefined) return {};
  const { file } = part.files.userFiles(homeOf(environment), environment);
  const files = [file, ...usage.projectFiles(host.directory()), ...usage.companyFiles(file, host)];
  const tables = await Promise.all(files.map(tableOrEmpty));
  return { Authorization: `Bearer ${token}`, ...usage.headersOf(environment, tables) };
}
