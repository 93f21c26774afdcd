/**
 * Decides what happens to secrets, such as leaked API keys, in the text of a model call. If the
 * agent's hook guards them, they are replaced before the call is forwarded. With `secretNotices`,
 * they are reported either way, after the response. A call keeps only its findings until then.
 */

import type { Caller } from '#client/admissions/admission-types.js';
import type { ServerCalls } from '#client/transport/server-calls.js';
import {
  guardsByContent,
  guardTagIn,
  hasWholeGuard,
} from '#coding-agents/hooks/secret-placeholder.js';
import type { Clock } from '#runtime/time/clock.js';
import { ownerOf } from '#secrets/fingerprints.js';
import type { Grant } from '../admission/admission.js';
import type { Pass } from '../admission/pass.js';
import type { GatewayConfig } from '../config/config.js';
import { Rejection } from '../errors.js';
import type { Buffers } from '../http/request-body.js';
import type { HookWatch } from '../models/coding-agents/hook-watch.js';
import type { CallBody } from '../models/request/call-body.js';
import { CleanTexts } from './clean-texts.js';
import { FindingReports } from './finding-reports.js';
import { Fingerprints } from './fingerprints.js';
import type { FoundSecret } from './found-secret.js';
import { HidingSessions } from './hiding-sessions.js';
import { type Hiding, scanBody } from './scan-body.js';

/** The memory of one finding, with its digest and place. */
const FINDING_BYTES = 512;

export interface SecretsHost {
  readonly config: Pick<GatewayConfig, 'hideSecrets' | 'scanUserText' | 'secretNotices'>;
  readonly buffers: Buffers;
  readonly hooks: Pick<HookWatch, 'isMissing'>;
}

export interface CallSecrets {
  /** Resolves with a rejection if the model must not see the call's placeholders yet. */
  guardRejection(grant: Grant): Promise<Rejection | undefined>;
  /** Reports the secrets. Call it after the response, with the providers that got the call. */
  report(providers: readonly string[]): void;
}

/** What a gateway keeps about secrets across calls, and across versions of its configuration. */
export class GatewaySecrets {
  /** The amount of text scanned and skipped, in bytes, because a body is parsed as Latin-1. */
  readonly counts = { scanned: 0, skipped: 0 };
  readonly reports: FindingReports;
  readonly fingerprints: Fingerprints;
  private readonly sessions: HidingSessions;
  private readonly cleanTexts = new CleanTexts();

  constructor(calls: ServerCalls, isUp: () => boolean, clock: Clock) {
    this.reports = new FindingReports(calls, clock);
    // A value that has lost its mark must be reported again.
    this.fingerprints = new Fingerprints(calls, clock, () => this.reports.forgetSent());
    this.sessions = new HidingSessions(calls, isUp, clock);
  }

  /**
   * Finds and hides a call's secrets. Call it before the body is prepared for a provider, because
   * it may replace the body's bytes. Throws `Rejection` if the result exceeds the caller's memory.
   */
  handle(
    { config, buffers, hooks }: SecretsHost,
    pass: Pass,
    session: string | undefined,
    body: CallBody,
  ): CallSecrets | undefined {
    const { caller } = pass;
    const owner = ownerOf(caller);
    const hiding = hooks.isMissing(caller, session) ? undefined : this.hidingFor(config, pass);
    if (hiding === undefined && !config.secretNotices) return undefined;
    const { parsed } = body;
    const { bytes, secrets, scanned, skipped } = scanBody(parsed, {
      locate: this.cleanTexts.locator(pass.identified.secretFormats),
      isHarmless: (value: string) => this.fingerprints.isHarmless(owner, value),
      skipsUserText: hiding === undefined && !config.scanUserText,
      hiding,
    });
    this.counts.scanned += scanned;
    this.counts.skipped += skipped;
    if (secrets.length === 0) return undefined;
    buffers.reserve(pass, bytes.length - parsed.bytes.length + FINDING_BYTES * secrets.length);
    const isEdited = bytes !== parsed.bytes;
    if (isEdited) body.replace(bytes);
    return this.pending(caller, session, config.secretNotices ? secrets : [], isEdited);
  }

  async close(withinMs: number): Promise<void> {
    this.fingerprints.close();
    await Promise.all([this.reports.close(withinMs), this.sessions.close(withinMs)]);
  }

  /**
   * Returns how the caller's secrets are hidden, if they are. The server has verified the token,
   * so its claims can be read here, even during an outage.
   */
  private hidingFor({ hideSecrets }: SecretsHost['config'], pass: Pass): Hiding | undefined {
    const token = pass.presented.credential;
    const tag = (hideSecrets ?? hasWholeGuard(token)) ? guardTagIn(token) : undefined;
    if (tag === undefined) return undefined;
    const owner = ownerOf(pass.caller);
    const idOf = (secret: string): string => this.fingerprints.idOf(owner, secret);
    return { tag, guardsByContent: guardsByContent(token), idOf };
  }

  /** It is separate from `handle`, whose variables would keep the parsed body alive. */
  private pending(
    caller: Caller,
    session: string | undefined,
    secrets: readonly FoundSecret[],
    hasPlaceholders: boolean,
  ): CallSecrets {
    // The report runs during the admission, so that it adds no delay.
    const noting = !hasPlaceholders || this.sessions.note(caller, session);
    const isUnstable = hasPlaceholders && this.fingerprints.isKeyPending;
    const { user, agent } = caller;
    return {
      guardRejection: async ({ isOutageDecision }) => {
        if (isUnstable && !isOutageDecision) return notReady('send the key of its placeholders');
        if (await noting) return undefined;
        if (!isOutageDecision) return notReady('record that its session needs the guard');
        this.sessions.noteLater(caller, session);
        return undefined;
      },
      report: (providers) => {
        for (const provider of providers) {
          for (const secret of secrets) {
            this.reports.add({ user, agent, session, provider, ...secret });
          }
        }
      },
    };
  }
}

function notReady(step: string): Rejection {
  const message = `This call has a secret to hide, but the Halos server could not ${step}.`;
  return new Rejection('control_plane_unavailable', message, { 'retry-after': '1' });
}
