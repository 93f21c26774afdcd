/** The notice that a device's `halod` is older than the server. */
import { isBehind, serverVersion } from '#actors/fleet/outdated.js';
import { UPDATE_NOTICE } from '#coding-agents/hooks/update-notice.js';
import { compareVersions } from '#coding-agents/profiles/client-version.js';
import { HOUR_MS } from '#runtime/time/units.js';
import type { Notice } from './notices.js';

/** A day, and the hour for which a device may keep a notice before it shows it. */
const QUIET_MS = 25 * HOUR_MS;
/** The last release without `halod update`. */
const LAST_WITHOUT_UPDATE = '1.1.0';

export function updateNotices(
  userAgent: string | undefined,
  nowMs: number,
  current = serverVersion(),
): Notice[] {
  const [, version] = /^halod\/(\S+)$/.exec(userAgent ?? '') ?? [];
  if (version === undefined || !isBehind(version, current)) return [];
  const text = `halod ${version} is older than the server’s ${current}.`;
  const notice = { id: UPDATE_NOTICE, text, expiresAtMs: nowMs + QUIET_MS };
  if (compareVersions(version, LAST_WITHOUT_UPDATE) > 0) return [notice];
  return [{ ...notice, text: `${text} Download it again:`, path: '/api/v1/halod' }];
}
