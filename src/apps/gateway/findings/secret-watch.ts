/**
 * Looks for credentials in what a call has sent to a provider, and reports them. It changes
 * nothing: `collect` picks the text before the call is forwarded, and `scan` reads it after the
 * response.
 *
 * Clients resend the whole conversation with each call. To avoid scanning it again, the last
 * scanned turn (the client's input between two outputs of the model) gets a mark, keyed by its
 * position and checked by its content. The next call is scanned only after that mark. A mark keeps
 * the secrets found so far, because the history can go to another provider later, which is a new
 * leak.
 *
 * Bounds: the `CALL_…` limits for each call, and twice `MARKS_KEPT` marks.
 *
 * Marks do not use tool call IDs, because those repeat, and users' messages have none.
 */

import { crc32 } from 'node:zlib';
import type { Caller } from '#client/admissions/admission-types.js';
import { RecentMap } from '#runtime/collections/recent-map.js';
import { findCredentials } from '#secrets/credentials.js';
import type { OwnFormat } from '#secrets/own-formats.js';
import type { JsonObject } from '../http/json-object.js';
import type { FindingReports } from './finding-reports.js';
import { CALL_FINDINGS_MAX, type FoundSecret, foundSecret } from './found-secret.js';
import { type Input, instructionsOf, settingsOf, type Turn, turnsOf } from './turns.js';

/** The most text scanned in one call: about half of the largest context window, or some 10 ms. */
const CALL_LENGTH_MAX = 2 * 1024 * 1024;
const CALL_TURNS_MAX = 2_000;
/** The marks take about 10 MB when full. */
const MARKS_KEPT = 20_000;
/** Bounds the size of a mark. Only this many of the newest secrets follow a change of provider. */
const MARK_SECRETS_MAX = 20;

/** Records that a conversation has been scanned up to one turn. */
interface Mark {
  readonly checksum: number;
  /** The secrets in this turn and the earlier ones. */
  readonly secrets: readonly FoundSecret[];
  /** The providers that have received all of the secrets. */
  readonly providers: readonly string[];
}

/** The part of a request that has not been scanned. */
export interface Unscanned {
  readonly caller: Caller;
  readonly session: string | undefined;
  /** The unscanned turns, newest first. */
  readonly turns: readonly Turn[];
  /** The instructions and settings. They can change at any call, so they have no mark. */
  readonly context: readonly Input[];
  readonly formats: readonly OwnFormat[];
  /** The mark of the turn before them. */
  readonly before: Mark | undefined;
  /** Where the mark of the request's last turn belongs, if it has a turn. */
  readonly key: string | undefined;
}

export class SecretWatch {
  /** The amount of text scanned and skipped, in bytes, because a body is parsed as Latin-1. */
  readonly counts = { scanned: 0, skipped: 0 };
  private readonly marks = new RecentMap<string, Mark>(MARKS_KEPT);

  constructor(private readonly reports: Pick<FindingReports, 'add'>) {}

  /** Returns the turns after the last mark, and the request's context. Never throws. */
  collect(
    caller: Caller,
    session: string | undefined,
    body: JsonObject,
    withUserText: boolean,
    formats: readonly OwnFormat[] = [],
  ): Unscanned {
    const all = turnsOf(body, withUserText);
    const last = all.at(-1);
    const context = withUserText ? [...instructionsOf(body), ...settingsOf(body)] : [];
    const keyOf = ({ offset }: Turn) => `${caller.user ?? caller.agent} ${session} ${offset}`;
    const turns: Turn[] = [];
    let before: Mark | undefined;
    for (const turn of all.reverse()) {
      if (turns.length === CALL_TURNS_MAX) {
        this.counts.skipped += turn.offset;
        break;
      }
      const mark = this.marks.get(keyOf(turn));
      if (mark !== undefined && mark.checksum === checksumOf(turn)) {
        before = mark;
        break;
      }
      turns.push(turn);
    }
    return { caller, session, turns, context, formats, before, key: last && keyOf(last) };
  }

  /**
   * Scans and marks the turns, and reports their secrets for each provider that got the request.
   */
  scan(unscanned: Unscanned, providers: readonly string[]): void {
    if (providers.length === 0) return;
    const { caller, session, turns, context, formats, before, key } = unscanned;
    const found = this.secretsIn(turns, formats);
    const earlier = before?.secrets ?? [];
    const all = found.length === 0 ? earlier : [...found, ...earlier];
    for (const provider of providers) {
      const secrets = before?.providers.includes(provider) ? found : all;
      this.report(caller, session, secrets, [provider]);
    }
    this.report(caller, session, this.secretsIn([{ inputs: context }], formats), providers);
    const [newest] = turns;
    if (newest === undefined || key === undefined) return;
    const secrets = all.length > MARK_SECRETS_MAX ? all.slice(0, MARK_SECRETS_MAX) : all;
    this.marks.set(key, { checksum: checksumOf(newest), secrets, providers });
  }

  report(
    { user, agent }: Caller,
    session: string | undefined,
    secrets: readonly FoundSecret[],
    providers: readonly string[],
  ): void {
    for (const provider of providers) {
      for (const secret of secrets) this.reports.add({ user, agent, session, provider, ...secret });
    }
  }

  private secretsIn(
    turns: readonly { readonly inputs: readonly Input[] }[],
    formats: readonly OwnFormat[],
  ): FoundSecret[] {
    const { counts } = this;
    const secrets = new Map<string, FoundSecret>();
    let lengthLeft = CALL_LENGTH_MAX;
    for (const { inputs } of turns) {
      for (const { source, text } of inputs.toReversed()) {
        const part = secrets.size >= CALL_FINDINGS_MAX ? '' : text.slice(0, lengthLeft);
        lengthLeft -= part.length;
        counts.scanned += part.length;
        counts.skipped += text.length - part.length;
        if (part === '') continue;
        for (const credential of findCredentials(part, CALL_FINDINGS_MAX, formats)) {
          secrets.set(credential.value, foundSecret(credential, source));
        }
      }
    }
    return [...secrets.values()];
  }
}

/**
 * Returns a turn's CRC. It only tells one caller's turns apart, so it need not resist an attack.
 */
function checksumOf({ inputs }: Turn): number {
  return inputs.reduce((sum, { text }) => crc32(text, sum), 0);
}
