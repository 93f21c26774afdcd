/**
 * Turns the audit records that need human attention into a message for a Slack incoming webhook.
 * Text from a record appears only as `plain_text` or URL-encoded in a console link, so it can
 * neither mention a channel nor add a link.
 */

import { fromJson } from '#runtime/json.js';
import { visibleJson } from '#runtime/text/invisible.js';

/** Older records are skipped, because a new sink starts at the beginning of the audit log. */
const AGE_MS_MAX = 86_400_000;
/** Slack accepts 50 blocks in a message, and each notice takes two. */
const NOTICES_MAX = 20;
/** Escaping can make a detail five times as long, and Slack accepts 3,000 characters in a block. */
const DETAIL_LENGTH_MAX = 500;
/** Likewise for a block's field, in which Slack accepts 2,000 characters. */
const LOCATION_LENGTH_MAX = 330;
const ESCAPES: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;' };

interface Notice {
  /** A constant, so it needs no escaping. */
  readonly title: string;
  /** The console page, relative to `/console` and already URL-encoded. */
  readonly path: string;
  readonly detail: string;
  /** A second line with its own length limit, so that neither can push the other out. */
  readonly location?: string;
}

/** The fields of `data` that notices use, over all their kinds. */
type Data = Readonly<Record<string, unknown>> & {
  readonly principal?: { readonly id: string };
  readonly resource?: { readonly id: string };
  readonly caller?: { readonly user?: string } | null;
  readonly arguments?: { readonly command?: unknown } | null;
  readonly context?: { readonly directory?: unknown };
  readonly hook?: { readonly directory?: string; readonly repository?: string | null } | null;
};

const NOTICES = new Map<string, (data: Data, nowMs: number) => Notice | undefined>([
  ['decision.made', approvalNotice],
  [
    'access-request.made',
    ({ request, user, kind, item, reason }) => ({
      title: 'An access request needs a decision',
      path: pathOf('approvals', 'requests', request),
      detail: `${user} requests the ${kind} ${item}: ${reason}`,
    }),
  ],
  ['budget.nearly-used', (data) => budgetNotice('A budget is nearly used', data)],
  ['budget.refused', (data) => budgetNotice('A budget is exhausted', data)],
  ['release.changed', rollbackNotice],
  [
    'hook.missing',
    ({ device, user, agent }) => ({
      title: 'A coding agent runs without its hook',
      path: pathOf('devices', device),
      detail: `${agent} of ${user}, on device ${device}`,
    }),
  ],
]);

/** The JSON body; undefined if none of the records needs human attention. */
export function slackMessage(
  records: readonly { readonly text: string }[],
  publicUrl: string,
  nowMs: number,
): string | undefined {
  const notices = records.flatMap(({ text }) => {
    const { kind, at, data } = fromJson(text) as { kind: string; at: string; data: Data };
    return nowMs - Date.parse(at) > AGE_MS_MAX ? [] : (NOTICES.get(kind)?.(data, nowMs) ?? []);
  });
  if (notices.length === 0) return undefined;
  const link = (path: string, title: string): string => `<${publicUrl}/console${path}|${title}>`;
  const shown = notices.slice(0, NOTICES_MAX);
  const lines = shown.map(({ path, title }) => link(path, title));
  const blocks = shown.flatMap(({ detail, location }, at) => [
    section({ type: 'mrkdwn', text: `*${lines[at]}*`, verbatim: true }),
    {
      ...section(plainText(detail)),
      ...(location && { fields: [plainText(location, LOCATION_LENGTH_MAX)] }),
    },
  ]);
  if (notices.length > shown.length) {
    const text = link('', `${notices.length - shown.length} more`);
    blocks.push(section({ type: 'mrkdwn', text, verbatim: true }));
  }
  // `text` is for push notifications, and for receivers that ignore blocks.
  return JSON.stringify({ text: lines.join('\n'), blocks, unfurl_links: false });
}

function approvalNotice(data: Data, nowMs: number): Notice | undefined {
  const { expiresAt, principal, caller, action, resource, hook } = data;
  // Only the decision that opens an approval has an expiration.
  if (typeof expiresAt !== 'string' || Date.parse(expiresAt) <= nowMs) return undefined;
  const who = caller?.user ? `${principal?.id} for ${caller.user}` : principal?.id;
  const command = hook ? data.arguments?.command : undefined;
  // Release 1.0 records the directory only in the context.
  const directory = hook && (hook.directory ?? data.context?.directory);
  const repository = hook?.repository ? `${hook.repository}, ` : '';
  return {
    title: 'An agent is waiting for approval',
    path: '/approvals',
    detail: `${who}: ${typeof command === 'string' ? command : `${action} on ${resource?.id}`}`,
    ...(typeof directory === 'string' && { location: `In ${repository}${directory}` }),
  };
}

function budgetNotice(title: string, { budget, subject, unit, used, limit }: Data): Notice {
  const isMoney = unit === 'microusd';
  const text = (amount: unknown): string =>
    isMoney ? `$${(Number(amount) / 1e6).toFixed(2)}` : String(amount);
  const amounts = `${text(used)} of ${text(limit)}${isMoney ? '' : ` ${unit}`}`;
  const detail = `${subject} has used ${amounts} in the budget ${budget}`;
  return { title, path: pathOf('budgets', budget, subject), detail };
}

function rollbackNotice({ event, kind, name, candidate, reason }: Data): Notice | undefined {
  if (event !== 'rolled-back') return undefined;
  const detail = `The ${kind} ${name} no longer serves ${candidate}: ${reason}`;
  return { title: 'A release was rolled back', path: pathOf('releases', `${kind}s`, name), detail };
}

/** Also encodes the characters that Slack reads as formatting. */
function pathOf(...segments: readonly unknown[]): string {
  const encoded = segments.map((one) => `/${encodeURIComponent(String(one))}`).join('');
  return encoded.replace(/[*~]/g, (one) => `%${one.charCodeAt(0).toString(16)}`);
}

/**
 * Truncates the text, escapes it, and breaks up mentions and links with a zero-width space, because
 * some Slack-compatible receivers format `plain_text` too.
 */
function sanitized(detail: string, lengthMax: number): string {
  const line = visibleJson(detail)
    .slice(1, -1)
    .replace(/\\(["\\])/g, '$1');
  const short = line.length > lengthMax ? `${line.slice(0, lengthMax)}…` : line;
  return short
    .toWellFormed()
    .replace(/[&<>]/g, (character) => ESCAPES[character] ?? '')
    .replace(/(?<![\w.])@|:(?=\/\/)|www(?=\.)|\](?=\()/gi, '$&\u200b');
}

function plainText(text: string, lengthMax = DETAIL_LENGTH_MAX): object {
  return { type: 'plain_text', text: sanitized(text, lengthMax), emoji: false };
}

function section(text: object): object {
  return { type: 'section', text };
}
