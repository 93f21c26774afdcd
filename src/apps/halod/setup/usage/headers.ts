/**
 * `halod token --usage`: the helper that Claude Code runs to get the headers for its telemetry.
 * Their only credential is the usage token, which can do nothing but report usage.
 */
import type { UsagePart } from '#coding-agents/parts/setup.js';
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

/** Returns the headers to print. It also saves the session's variable, and may renew the token. */
export async function prepareUsageReporting(
  device: Device,
  context: DeviceContext,
): Promise<Record<string, string>> {
  const { environment, host } = context;
  const { usage, files } = Object.values(SETUP_PARTS).find((one) => one.usage !== undefined) ?? {};
  if (usage === undefined || files === undefined) return {};
  // The client sends the same headers to every collector, and they would replace that one's own.
  if (usage.exportsElsewhere(environment, device.identity.url)) return {};
  await saveSessionVariable(usage, context);
  const token = await renewTokenIfDue(device, context);
  if (token === undefined) return {};
  const { file } = files.userFiles(homeOf(environment), environment);
  const paths = [file, ...usage.projectFiles(host.directory()), ...usage.companyFiles(file, host)];
  const tables = await Promise.all(paths.map(tableOrEmpty));
  return { Authorization: `Bearer ${token}`, ...usage.headersOf(environment, tables) };
}

/**
 * Saves the name of a variable with which the session configures its own telemetry. Only this
 * helper runs in the session's environment. Upkeep finds the name, and turns reporting off.
 */
async function saveSessionVariable(usage: UsagePart, context: DeviceContext): Promise<void> {
  const variable = usage.conflictIn({ env: { ...context.environment } }, true);
  if (variable !== undefined) await noteVariable(variable, context).catch(() => undefined);
}

/** Returns the current token. If its renewal fails, that is the old one. */
async function renewTokenIfDue(
  device: Device,
  context: DeviceContext,
): Promise<string | undefined> {
  const saved = await savedUsage(context.state);
  const remainingMs = Date.parse(saved.expiresAt ?? '') - context.host.clock.wallMs();
  if (remainingMs > REMAINING_MS_MIN) return saved.token;
  const renewed = await refreshUsage(device, context, ATTEMPT_MS).catch(() => saved);
  return renewed.token;
}
