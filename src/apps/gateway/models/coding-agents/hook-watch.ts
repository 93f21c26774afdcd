/**
 * Detects a coding agent that runs tools without its Halos hook. The gateway sees tool results in
 * model calls, and reports them to the server, which checks that the session's hook has called it.
 *
 * The last tool result in a request is kept as a mark, with the current time. If a later request
 * has results after that mark, the model called those tools after that time, so the session must
 * have had a hook call since. This holds for resumed sessions, parallel sub-agents and several
 * gateways. Bounds: `MARKS_MAX` marks and sessions, and `REPORTS_MAX` reports in flight.
 *
 * The hook also guards hidden secrets. So a session without it gets no placeholders.
 */

import type { Caller } from '#client/admissions/admission-types.js';
import { type BodyOf, operation } from '#client/api/operations.js';
import type { ServerCalls } from '#client/transport/server-calls.js';
import { isCodingAgent } from '#coding-agents/names.js';
import type { ConversationItem } from '#coding-agents/parts/gateway.js';
import { ALL_GATEWAY_PARTS } from '#coding-agents/registry/gateway.js';
import { RecentMap } from '#runtime/collections/recent-map.js';
import { isRecord } from '#runtime/json.js';
import type { Clock } from '#runtime/time/clock.js';
import { HOUR_MS } from '#runtime/time/units.js';
import type { JsonObject } from '../../http/json-object.js';

/** Results needed for a report. A single one could be a quirk of the client. */
const RESULTS_MIN = 3;
/** The most marks kept: about 3 MB. A conversation needs only its newest mark. */
const MARKS_MAX = 10_000;
/** The items at the end of a conversation that are searched for a mark. */
const ITEMS_MAX = 128;
/**
 * How many items are searched first. A mark moves on after `RESULTS_MIN` results, so it is often
 * there.
 */
const NEWEST_ITEMS = 16;
const ID_LENGTH_MAX = 128;
/** The longest `withinMs` that the server accepts. */
const WITHIN_MS_MAX = HOUR_MS;
/** The timeout of a report, which is within the margin that the server allows for its delay. */
const REPORT_MS_MAX = 10_000;
const REPORTS_MAX = 64;

interface ToolResult {
  readonly id: string;
  /** Whether the tool call succeeded, and its tool is one that runs the hook. */
  readonly isHooked: boolean;
}

type Report = BodyOf<'POST /api/v1/hooks/checks'>;

/** Sends reports to the server. It never rejects. */
export interface Reporter {
  /** Resolves with whether the hook is missing, or with undefined after a failure. */
  check(results: Report): Promise<boolean | undefined>;
}

export function reporter(calls: ServerCalls): Reporter {
  return {
    async check(body) {
      const result = await calls.call(operation('POST /api/v1/hooks/checks', { body }), {
        withinMs: REPORT_MS_MAX,
        isValidBody: ({ missing }) => typeof missing === 'boolean',
      });
      return result.isOk ? result.body.missing : undefined;
    },
  };
}

export class HookWatch {
  /** When each mark was first seen, oldest first. */
  private readonly marks = new Map<string, number>();
  /** By session, whether its last report found the hook missing. */
  private readonly missing = new RecentMap<string, boolean>(MARKS_MAX);
  private reports = 0;

  constructor(
    private readonly server: Reporter,
    private readonly outage: { readonly isUp: boolean },
    private readonly clock: Clock,
  ) {}

  /**
   * Looks for new tool results in a request; call it before forwarding. If enough results follow a
   * recent mark, it reports the mark's age as `withinMs`, and moves the mark to the last result.
   * Without a recent mark, it only sets one.
   */
  observe(caller: Caller, session: string | undefined, body: JsonObject): void {
    const owner = session && hookOwnerOf(caller);
    if (!owner) return;
    // During an outage, hooks may allow calls that no server has seen.
    if (!this.outage.isUp) {
      this.marks.clear();
      return;
    }
    const keyOf = ({ id }: ToolResult): string => `${sessionKey(caller, session)} ${id}`;
    const isMark = (result: ToolResult): boolean => this.marks.has(keyOf(result));
    const newest = resultsOf(body, NEWEST_ITEMS);
    const results = newest.some(isMark) ? newest : resultsOf(body, ITEMS_MAX);
    const last = results.at(-1);
    if (last === undefined) return;
    const nowMs = this.clock.monotonicMs();
    const at = results.findLastIndex(isMark);
    const mark = results[at];
    const withinMs = Math.ceil(nowMs - ((mark && this.marks.get(keyOf(mark))) ?? -Infinity));
    if (mark !== undefined && withinMs <= WITHIN_MS_MAX) {
      if (results.slice(at + 1).filter(({ isHooked }) => isHooked).length < RESULTS_MIN) return;
      void this.report({ session, withinMs, ...owner });
    }
    if (mark !== undefined) this.marks.delete(keyOf(mark));
    this.marks.set(keyOf(last), nowMs);
    if (this.marks.size > MARKS_MAX) this.marks.delete(this.marks.keys().next().value ?? '');
  }

  isMissing(caller: Caller, session: string | undefined): boolean {
    return this.missing.get(sessionKey(caller, session)) === true;
  }

  /** Sends a report. A lost one is not repeated, because the next results cause another. */
  private async report(results: Report): Promise<void> {
    if (this.reports >= REPORTS_MAX) return;
    this.reports += 1;
    const isMissing = await this.server.check(results);
    if (isMissing !== undefined) this.missing.set(sessionKey(results, results.session), isMissing);
    this.reports -= 1;
  }
}

export function sessionKey(
  { device, workload, agent }: Pick<Report, 'device' | 'workload'> & Pick<Caller, 'agent'>,
  session: string | undefined,
): string {
  return `${device ?? workload} ${agent} ${session}`;
}

/** Returns who would run the hook. Only the server knows whether a workload has opted in. */
export function hookOwnerOf({
  device,
  user,
  agent,
  workload,
  chain = [],
}: Caller): Omit<Report, 'session' | 'withinMs'> | undefined {
  if (workload !== undefined) return agent && chain.length === 1 ? { workload, agent } : undefined;
  return device && user && isCodingAgent(agent) ? { device, user, agent } : undefined;
}

/** Returns the tool results in the last `count` of Anthropic's `messages` or OpenAI's `input`. */
function resultsOf(body: JsonObject, count: number): ToolResult[] {
  const messages = lastItems(body.get('messages'), count).flatMap(({ content }) =>
    lastItems(content),
  );
  const hooked = new Set<unknown>();
  const results: ToolResult[] = [];
  for (const item of [...messages, ...lastItems(body.get('input'), count)]) {
    const { type, name, input } = item;
    const id = item['tool_use_id'] ?? item['call_id'] ?? item['id'];
    if (typeof id !== 'string' || id.length > ID_LENGTH_MAX || typeof type !== 'string') continue;
    if (type === 'tool_result' || type.endsWith('_call_output')) {
      const isHooked = hooked.has(id) && ALL_GATEWAY_PARTS.some((part) => part.hasSucceeded(item));
      results.push({ id, isHooked });
    } else if (typeof name === 'string') {
      if (ALL_GATEWAY_PARTS.some((part) => part.runsHook(name, input))) hooked.add(id);
    }
  }
  return results;
}

function lastItems(list: unknown, count = ITEMS_MAX): ConversationItem[] {
  return Array.isArray(list) ? list.slice(-count).filter(isRecord) : [];
}
