/**
 * The notices of secrets that have reached a provider, or were hidden from one. A session gets one
 * line for all of its leaked secrets, and one for all of its hidden ones. A line has the ID of its
 * newest finding, so it is shown again only when there is a further secret.
 */

import { type Finding, secretFindings } from '#actors/findings/contract.js';
import {
  INSTRUCTIONS,
  OPEN_FINDINGS_MAX,
  providersText,
  SETTINGS,
  USER_MESSAGE,
} from '#client/secret-findings.js';
import type { Ask } from '#runtime/actors/contract.js';
import { plural } from '#runtime/text/plural.js';
import { DAY_MS, HOUR_MS } from '#runtime/time/units.js';
import type { Notice } from './notices.js';

/** How long a finding of a leaked secret has a notice. After that, it is only in the console. */
const LEAK_NOTICE_MS = 90 * DAY_MS;
/** A leak's session may have ended without another prompt, so after this time any one shows it. */
const OWN_SESSION_MS = HOUR_MS;
/** The most lines about leaks. More would hold back the other notices for many prompts. */
const LEAK_NOTICES_MAX = 20;
/** A hidden secret needs no action, so a user who returns after a long weekend is not told. */
const HIDDEN_NOTICE_MS = 4 * DAY_MS;
/** At least as many as a user can have. */
const HIDDEN_READ_MAX = 500;
const SCREEN = '/console/me';
const HIDDEN_SCREEN = `${SCREEN}?tab=secrets`;

/** The findings of one line, newest first. */
type Group = readonly [Finding, ...Finding[]];

/** A request without a session, such as that of `halod status`, gets every leak. */
interface Reader {
  readonly user: string;
  readonly agent: string;
  readonly session: string | undefined;
}

export async function secretNotices(ask: Ask, reader: Reader, nowMs: number): Promise<Notice[]> {
  const { user } = reader;
  const [open, hidden] = await Promise.all([
    ask(secretFindings).list({ user, after: '', limit: OPEN_FINDINGS_MAX }),
    ask(secretFindings).listHidden({ user, after: '', limit: HIDDEN_READ_MAX }),
  ]);
  const isIncomplete = open.some(({ hasMore }) => hasMore);
  const leaks = bySession(open).flatMap((group): Notice[] => {
    const [{ session, foundAtMs }] = group;
    const notice = leakNotice(group, isIncomplete);
    const isForAny = !session || !reader.session || nowMs >= foundAtMs + OWN_SESSION_MS;
    if (isForAny) return [notice];
    return session === reader.session ? [{ ...notice, session }] : [];
  });
  const ownHidden = hidden.filter(
    ({ agent, session, foundAtMs }) =>
      nowMs < foundAtMs + HIDDEN_NOTICE_MS &&
      (session === undefined ? agent === reader.agent : session === reader.session),
  );
  return [...leaks.slice(0, LEAK_NOTICES_MAX), ...bySession(ownHidden).map(hiddenNotice)];
}

function bySession(findings: readonly Finding[]): Group[] {
  const newestFirst = findings.toSorted((one, other) => other.foundAtMs - one.foundAtMs);
  const groups = Map.groupBy(newestFirst, ({ session }) => session);
  return [...groups.values()] as unknown as Group[];
}

function leakNotice(group: Group, isIncomplete: boolean): Notice {
  const [newest] = group;
  const { length } = group;
  const text =
    `${secretsText(group)} reached the model provider ${providersText(newest)}. ` +
    (isIncomplete ? 'More did not fit into your findings. ' : '') +
    `Rotate ${plural(length, 'it', 'them')}, then close the ${plural(length, 'finding')}:`;
  return { id: newest.id, text, path: SCREEN, expiresAtMs: newest.foundAtMs + LEAK_NOTICE_MS };
}

/** Its ID differs from the finding's, so that a later leak of the secret gets its own notice. */
function hiddenNotice(group: Group): Notice {
  const [newest] = group;
  const { id, session, foundAtMs } = newest;
  const total = group.length > 1 ? ` (${group.length} in this session)` : '';
  return {
    id: `hidden ${id}`,
    text: `${secretsText([newest])} was hidden from the model${total}. No rotation is needed:`,
    path: HIDDEN_SCREEN,
    expiresAtMs: foundAtMs + HIDDEN_NOTICE_MS,
    ...(session !== undefined && { session }),
  };
}

/** Names the newest secret with its source, and counts the others. */
function secretsText([newest, ...others]: Group): string {
  const first = `A secret (${newest.kind}) in ${sourceOf(newest)}`;
  return others.length === 0 ? first : `${first} and ${others.length} more`;
}

function sourceOf({ tool = 'a tool', place }: Finding): string {
  if (place !== undefined) return `“${place}”`;
  if (tool === USER_MESSAGE) return 'your message';
  if (tool === SETTINGS) return 'the agent’s settings, such as a saved permission rule,';
  return tool === INSTRUCTIONS ? 'the agent’s instructions' : `the output of ${tool}`;
}
