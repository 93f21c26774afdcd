/**
 * Verifies a workload token: the JWT that a CI job or a pod gets from its platform, and exchanges
 * for a Halos token. Its claims select entries of `workloads.yaml`, and the keys of exactly one of
 * those must verify its signature. The result has that entry’s limits, and the IDs by which
 * `../replay.ts` detects a second use.
 */

import { calculateJwkThumbprint, compactVerify, type JWK } from 'jose';
import { digestOf } from '#identity/secrets.js';
import { parseObject } from '#runtime/json.js';
import type { Log } from '#runtime/log/log.js';
import { problemError } from '#runtime/problem.js';
import type { Holder, WorkloadToken } from '../contract.js';
import { agentProblems } from '../problems.js';
import { rejected } from '../replay.js';
import type { Workload } from '../settings.js';
import { matches, nearestEntry, unnamedForkEvent } from './claim-match.js';
import { IssuerKeys } from './issuer-keys.js';
import { type KeyServices, loadKeys } from './jwks-source.js';
import {
  EXTERNAL_ALGORITHMS,
  hasAudience,
  type Jws,
  type Members,
  parseJws,
  timeMs,
} from './jws.js';
import { runOf } from './run-claims.js';

const NO_MATCH = 'No entry in workloads.yaml matches the issuer, audience and claims.';
/** Every customer of a shared issuer can cause a mismatch, so few of them are logged. */
const MISMATCH_LOGGED_EVERY_MS = 1_000;

export class WorkloadVerifier {
  /** By `sourceName`: entries with the same key source share its cache. */
  private readonly issuers = new Map<string, IssuerKeys>();
  private entries: readonly Workload[] = [];
  private mismatchLoggedAtMs = -Infinity;

  constructor(
    private readonly filesDir: string | null,
    private readonly services: KeyServices,
    private readonly log: Log,
  ) {}

  /**
   * Verifies a workload token. Throws `exchange_rejected`, `workload_signature_invalid` or
   * `workload_keys_unavailable`.
   */
  async verify(token: string, entries: readonly Workload[]): Promise<WorkloadToken> {
    this.dropUnusedKeys(entries);
    const jws = parseJws(token);
    if (jws === undefined) throw rejected('The workload token is not a well-formed JWT.');
    const { payload } = jws;
    const expiresAtMs = timeMs(payload['exp']);
    if (expiresAtMs === undefined) throw rejected('The workload token has no exp claim.');
    const starts = [payload['nbf'] ?? 0, payload['iat'] ?? 0].map((one) => timeMs(one) ?? Infinity);
    const matching = entries.filter((one) => matches(one, payload));
    if (matching.length === 0) throw rejected(await this.reportMismatch(token, payload));
    const entry = await this.verifiedEntry(token, matching);
    const { name: workload, agent, scope, audiences, ttlMs } = entry;
    const { jti } = payload;
    const hasId = typeof jti === 'string' && jti !== '';
    const replayId = digestOf(JSON.stringify(['token', workload, hasId ? jti : jws.signed]));
    const issuance = hasId ? {} : issuanceOf(jws, replayId);
    const times = { notBeforeMs: Math.max(...starts), expiresAtMs };
    const run = runOf(payload);
    return { workload, agent, scope, audiences, ttlMs, replayId, run, ...issuance, ...times };
  }

  /**
   * Logs the nearest entry with its values, and returns the explanation for the caller. The
   * explanation names only the claims, and only for a signed token, because a caller could
   * otherwise find an entry's values by trial.
   */
  private async reportMismatch(token: string, payload: Members): Promise<string> {
    const nearest = nearestEntry(this.entries, payload);
    if (nearest === undefined) return NO_MATCH;
    const { entry, mismatches } = nearest;
    const isSigned =
      entry.issuer === payload['iss'] && (await this.keysOf(entry).verify(token, true)) === 'valid';
    const event = mismatches.length === 0 ? unnamedForkEvent(entry.match, payload) : undefined;
    const nowMs = this.services.clock.monotonicMs();
    if (nowMs - this.mismatchLoggedAtMs >= MISMATCH_LOGGED_EVERY_MS) {
      this.mismatchLoggedAtMs = nowMs;
      const fields = { nearestWorkload: entry.name, mismatches, isSigned, ...(event && { event }) };
      this.log.warn(fields, 'A workload token matches no entry in workloads.yaml.');
    }
    if (!isSigned) return NO_MATCH;
    if (event !== undefined) {
      return (
        `A job of the event ${event} can run a fork's code, so an entry for a branch rejects it. ` +
        `To accept it, add an entry with event_name: ${event} under match in workloads.yaml.`
      );
    }
    const claims = mismatches.map(({ claim }) => claim).join(', ');
    return `${NO_MATCH} The nearest entry differs in: ${claims}. The server log has the values.`;
  }

  /** Returns the one matching entry whose keys verify the token, or throws. */
  private async verifiedEntry(token: string, matching: readonly Workload[]): Promise<Workload> {
    const verifyAll = (seeksKey: boolean) =>
      Promise.all(matching.map((one) => this.keysOf(one).verify(token, seeksKey)));
    // Try cached keys first: clusters can share an issuer name, and one cluster's tokens must
    // not use up another's rate-limited key refreshes.
    const cached = matching.length > 1 ? await verifyAll(false) : [];
    const verdicts = cached.includes('valid') ? cached : await verifyAll(true);
    const [entry, another] = matching.filter((_, at) => verdicts[at] === 'valid');
    if (entry !== undefined && another !== undefined) {
      throw rejected(`Both ${entry.name} and ${another.name} in workloads.yaml match the token.`);
    }
    if (entry !== undefined) return entry;
    if (verdicts.includes('unavailable'))
      throw problemError(agentProblems.workload_keys_unavailable);
    throw problemError(agentProblems.workload_signature_invalid);
  }

  private keysOf(entry: Workload): IssuerKeys {
    const name = sourceName(entry);
    return this.issuers.getOrInsertComputed(
      name,
      () =>
        new IssuerKeys(
          () => loadKeys(entry, this.filesDir, this.services),
          this.services.clock,
          (error) => {
            const fields = { workload: entry.name, why: (error as Error).message };
            this.log.warn(fields, 'Failed to load workload keys. The last good keys stay in use.');
          },
        ),
    );
  }

  private dropUnusedKeys(entries: readonly Workload[]): void {
    if (entries === this.entries) return;
    this.entries = entries;
    const used = new Set(entries.map(sourceName));
    for (const name of this.issuers.keys()) if (!used.has(name)) this.issuers.delete(name);
  }
}

/**
 * Derives an ID that tells apart tokens with equal claims. An ECDSA signature is (r, s) with a
 * random r. Anyone can derive a second valid s, but only the issuer another r, so r identifies one
 * issuance of the claims.
 */
function issuanceOf({ header, signature }: Jws, replayId: string): { issuanceId?: string } {
  if (!String(header['alg']).startsWith('ES')) return {};
  return { issuanceId: digestOf(replayId + signature.toString('hex', 0, signature.length / 2)) };
}

function sourceName({ jwksUrl, jwksFile, caFile, tokenFile }: Workload): string {
  return JSON.stringify([jwksUrl, jwksFile, caFile, tokenFile]);
}

/**
 * Verifies a proof that the caller holds the private part of a holder key. `audiences` are the
 * accepted values of the proof's `aud`. Throws `exchange_rejected` or `workload_signature_invalid`.
 */
export async function verifyHolder(
  sent: { readonly key: string; readonly proof: string; readonly token: string },
  audiences: readonly string[],
): Promise<Holder> {
  const jwk = parseObject(sent.key) as JWK | undefined;
  const key = jwk && (await calculateJwkThumbprint(jwk).catch(() => undefined));
  if (jwk === undefined || key === undefined || 'd' in jwk || 'k' in jwk) {
    throw rejected('holder_key must be a public JSON Web Key.');
  }
  const payload = parseJws(sent.proof)?.payload ?? {};
  const { jti, ath } = payload;
  const issuedAtMs = timeMs(payload['iat']);
  if (typeof jti !== 'string' || issuedAtMs === undefined) {
    throw rejected('holder_proof must be a JWS with the claims aud, iat, jti and ath.');
  }
  if (!audiences.some((audience) => hasAudience(payload, audience))) {
    throw rejected(`The aud of holder_proof must be ${audiences.join(' or ')}.`);
  }
  if (ath !== digestOf(sent.token)) {
    throw rejected('The ath of holder_proof must be the base64url SHA-256 of the workload token.');
  }
  await compactVerify(sent.proof, jwk, { algorithms: EXTERNAL_ALGORITHMS }).catch(() => {
    throw problemError(
      agentProblems.workload_signature_invalid,
      'holder_key did not sign the proof.',
    );
  });
  return { key, proofId: digestOf(JSON.stringify(['proof', key, jti])), issuedAtMs };
}
