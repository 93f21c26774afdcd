/**
 * Looks for credentials in the tool results that a call has sent to a provider. It only reads, and
 * it does so after the response, so it neither changes nor delays a call.
 *
 * Clients resend their history, so it keeps marks of the results that it has scanned, and reads a
 * conversation backward only as far as a mark. Bounds: the `CALL_…` limits for each
 * call, and twice `MARKS_KEPT` marks.
 */
import { hash } from 'node:crypto';
import { findCredentials } from '#audit/masking/credentials.js';
import type { Caller } from '#client/admissions/admission-types.js';
import { RecentMap } from '#runtime/collections/recent-map.js';
import type { JsonObject } from '../http/json-object.js';
import type { FindingReports } from './finding-reports.js';
import { type ToolResult, visitResults } from './tool-results.js';

/** About half of the largest context window. Ordinary text of this length takes some 10 ms. */
const CALL_LENGTH_MAX = 2 * 1024 * 1024;
const CALL_RESULTS_MAX = 2_000;
/** As many as a user can have open. */
const CALL_FINDINGS_MAX = 20;
/** About 10 MB when full. */
const MARKS_KEPT = 20_000;
/** More than the newest result, because users go back a few turns. */
const MARKS_PER_CALL = 8;
/** Providers' IDs are longer, and unique. Local models repeat short ones, such as `call_0`. */
const UNIQUE_ID = /^[!-~]{20,128}$/;
const TOOL_NAME = /^[\w.:-]{1,128}$/;

interface NewResult extends ToolResult {
  readonly mark: string;
}

/** The part of a request that has not been scanned. */
export interface Unscanned {
  readonly caller: Caller;
  readonly session: string | undefined;
  /** Newest first. */
  readonly results: readonly NewResult[];
  readonly tools: ReadonlyMap<string, string>;
}

export class SecretWatch {
  /** In bytes, because a body is parsed as Latin-1. */
  readonly counts = { scanned: 0, skipped: 0 };
  private readonly marks = new RecentMap<string, true>(MARKS_KEPT);

  constructor(private readonly reports: Pick<FindingReports, 'add'>) {}

  /** Undefined if nothing is new. Never throws. */
  collect(caller: Caller, session: string | undefined, body: JsonObject): Unscanned | undefined {
    const results: NewResult[] = [];
    const conversation = `${caller.user ?? caller.agent} ${session} `;
    let visited = 0;
    try {
      const tools = visitResults(body, ({ id, texts }) => {
        visited += 1;
        if (visited > CALL_RESULTS_MAX) {
          for (const { length } of texts) this.counts.skipped += length;
          return true;
        }
        const name = UNIQUE_ID.test(id) ? id : hash('sha1', id + texts.join(), 'base64');
        const mark = conversation + name;
        // An equal result of another call says nothing about the results before it.
        if (this.marks.get(mark)) return name !== id;
        results.push({ id, texts, mark });
        return true;
      });
      return results.length === 0 ? undefined : { caller, session, results, tools };
    } catch {
      // A key has another letter case. The scan must never fail a call, so it skips this body.
      return undefined;
    }
  }

  /** Call it once `provider` has received the request. */
  scan({ caller, session, results, tools }: Unscanned, provider: string): void {
    const { counts } = this;
    let lengthLeft = CALL_LENGTH_MAX;
    let findingsLeft = CALL_FINDINGS_MAX;
    for (const [index, { id, texts, mark }] of results.entries()) {
      if (index < MARKS_PER_CALL || !UNIQUE_ID.test(id)) this.marks.set(mark, true);
      for (const text of texts) {
        const part = findingsLeft === 0 ? '' : text.slice(0, lengthLeft);
        lengthLeft -= part.length;
        counts.scanned += part.length;
        counts.skipped += text.length - part.length;
        for (const { kind, value } of findCredentials(part, findingsLeft)) {
          findingsLeft -= 1;
          const { user, agent } = caller;
          const tool = TOOL_NAME.exec(tools.get(id) ?? '')?.[0];
          const digest = hash('sha256', value, 'hex');
          this.reports.add({ user, agent, session, tool, provider, kind, digest });
        }
      }
    }
  }
}
