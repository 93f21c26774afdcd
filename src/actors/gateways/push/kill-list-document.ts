/**
 * The kill list as one JSON document, for gateways that poll. It is built from the mirror that also
 * serves WebSocket connections, once per version, because serializing a long list costs as much as
 * thousands of authentications.
 */
import { httpProblems } from '#http/problems/problems.js';
import { problemError } from '#runtime/problem.js';
import type { KillEntry } from '../../kill-list/contract.js';
import { entryOnTheWire, entryWithCauses } from '../../kill-list/wire-entry.js';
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
  /** Gateways get no causes, which can name SCIM users and the reasons of other kills. */
  body(withCauses: boolean): Buffer;
}

interface Version {
  readonly entityTag: string;
  readonly list: readonly KillEntry[];
  /** The JSON of the entries, by whether it has their causes. */
  readonly entries: Map<boolean, Buffer>;
}

export class KillListDocument {
  private cached: Version | undefined;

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
      this.cached = { entityTag, list: mirror.list(), entries: new Map() };
    }
    const { list, entries } = this.cached;
    const serialize = (withCauses: boolean): Buffer =>
      Buffer.from(`${JSON.stringify(list.map(withCauses ? entryWithCauses : entryOnTheWire))}}`);
    const asOf = new Date(asOfMs).toISOString();
    const head = `{"epoch":"${epoch}","version":${version},"asOf":"${asOf}","entries":`;
    const body = (withCauses: boolean): Buffer =>
      Buffer.concat([
        Buffer.from(head, 'latin1'),
        entries.getOrInsertComputed(withCauses, serialize),
      ]);
    return { entityTag, body };
  }
}
