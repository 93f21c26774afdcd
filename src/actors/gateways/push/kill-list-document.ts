/**
 * The kill list as one JSON document, for gateways that poll. It is built from the mirror that also
 * serves WebSocket connections, once per version, because serializing a long list costs as much as
 * thousands of authentications.
 */
import { httpProblems } from '#http/problems/problems.js';
import { problemError } from '#runtime/problem.js';
import { entryWithCauses } from '../../kill-list/wire-entry.js';
import type { KillListFeed } from './kill-list-feed.js';

declare module '#http/routes/route.js' {
  interface RouteContext {
    /** The kill list, including every change committed before this call. */
    readonly killList: () => Promise<KillListResponse>;
  }
}

export interface KillListResponse {
  /** `"<epoch>.<version>"`, quotes included; the same on every replica. */
  readonly entityTag: string;
  body(): Buffer;
}

export class KillListDocument {
  private cached: { readonly entityTag: string; readonly entries: Buffer } | undefined;

  constructor(private readonly feed: Pick<KillListFeed, 'caughtUp' | 'mirror'>) {}

  /**
   * Includes every change committed before this call. Rejects with a `CodedError` if the list is
   * unavailable.
   */
  async current(): Promise<KillListResponse> {
    await this.feed.caughtUp();
    // Read the tag and the entries synchronously, so that both are from the same version.
    const { mirror } = this.feed;
    const { position, asOfMs } = mirror;
    if (position === undefined) {
      throw problemError(httpProblems.store_unavailable, 'The kill list is not fully loaded yet.');
    }
    const { epoch, version } = position;
    const entityTag = `"${epoch}.${version}"`;
    if (this.cached?.entityTag !== entityTag) {
      const entries = JSON.stringify(mirror.list().map(entryWithCauses));
      this.cached = { entityTag, entries: Buffer.from(`${entries}}`, 'utf8') };
    }
    const { entries } = this.cached;
    const asOf = new Date(asOfMs).toISOString();
    const head = `{"epoch":"${epoch}","version":${version},"asOf":"${asOf}","entries":`;
    return { entityTag, body: () => Buffer.concat([Buffer.from(head, 'latin1'), entries]) };
  }
}
