/**
 * Issues and inspects agent tokens on an HTTP thread. This file does the cryptography: it verifies
 * the signatures of presented tokens, and signs new ones. In between, the agents actor decides
 * whether a token is issued or still valid, and with which claims.
 */

import type { Infer } from 'superstruct';
import type { OutboundClient } from '#http/outbound/client.js';
import type { Ask } from '#runtime/actors/contract.js';
import { CodedError } from '#runtime/failure.js';
import type { Log } from '#runtime/log/log.js';
import { problemError } from '#runtime/problem.js';
import type { Clock } from '#runtime/time/clock.js';
import type { AcceptedSettings } from '#storage/writes/accepted-settings.js';
import type { AgentCredential } from '../../decisions/credential.js';
import { agentContextOf, type Claims, callerOf, isFor, words } from '../claims.js';
import { agents, type IssuePersonal, type WorkloadToken } from '../contract.js';
import { ACCESS_TOKEN_TYPE, EXCHANGE_GRANT, JWT_TYPE, TOKEN_PATH } from '../oauth-names.js';
import type { AgentSettings } from '../options.js';
import { agentProblems } from '../problems.js';
import { rejected } from '../replay.js';
import type { tokenResponse } from '../schemas.js';
import { workloadsFile } from '../settings.js';
import { SigningKeys } from './signing-keys.js';
import { verifyHolder, WorkloadVerifier } from './workload-verifier.js';

/** The form of the token endpoint. `audience`, `resource` and `scope` are space-separated. */
export type ExchangeForm = {
  readonly [Field in
    | 'grant_type'
    | `${'subject' | 'actor'}_token${'' | '_type'}`
    | 'requested_token_type'
    | 'audience'
    | 'resource'
    | 'scope'
    | 'guard'
    | 'guard_version'
    | 'guard_version_max'
    | 'holder_key'
    | 'holder_proof']?: string | undefined;
};

export type TokenResponse = Infer<typeof tokenResponse>;

/** `claims` is set if the signature is valid, and `reason` if the token is rejected. */
export type Inspected =
  | { readonly claims: Claims; readonly reason?: undefined; readonly detail?: undefined }
  | { readonly claims?: Claims; readonly reason: string; readonly detail: string };

export interface AgentServices {
  readonly outbound: OutboundClient;
  readonly ask: Ask;
  readonly settings: AcceptedSettings;
  readonly clock: Clock;
  readonly log: Log;
}

export class AgentTokens {
  readonly keys: SigningKeys;
  private readonly workloads: WorkloadVerifier;

  constructor(
    options: AgentSettings,
    private readonly services: AgentServices,
  ) {
    this.keys = new SigningKeys(options);
    this.workloads = new WorkloadVerifier(options.filesDir, services, services.log);
  }

  /** Performs an RFC 8693 exchange. A rejected exchange does not consume its workload token. */
  async exchange(form: ExchangeForm): Promise<TokenResponse> {
    checkForm(form);
    this.keys.requireEnabled();
    const { subject_token: subjectToken = '', actor_token: actorToken } = form;
    const subject = await this.verified(subjectToken, form.subject_token_type, form);
    const actor =
      actorToken === undefined
        ? {}
        : { actor: await this.verified(actorToken, form.actor_token_type, form) };
    const claims = await this.services.ask(agents).exchange({
      issuer: this.keys.issuer,
      audiences: words(`${form.audience ?? ''} ${form.resource ?? ''}`),
      scope: words(form.scope),
      guard: form.guard,
      guardVersion: Number(form.guard_version_max ?? form.guard_version ?? 0),
      subject,
      ...actor,
    });
    return await this.responseFor(claims);
  }

  /** Issues a personal token. The caller must have authenticated the device or session. */
  async issuePersonal(input: Omit<IssuePersonal, 'issuer'>): Promise<TokenResponse> {
    this.keys.requireEnabled();
    const { issuer } = this.keys;
    return await this.responseFor(
      await this.services.ask(agents).issuePersonal({ ...input, issuer }),
    );
  }

  /** Verifies a token and checks its chain. Rejects only if the current state cannot be read. */
  async inspect(token: string): Promise<Inspected> {
    const claims = await this.keys.verify(token.trim());
    if (claims === undefined) {
      const detail = 'The token is malformed, or this server did not sign it.';
      return { reason: agentProblems.agent_token_invalid.code, detail };
    }
    try {
      await this.services.ask(agents).check({ exp: claims.exp, halo: claims.halo });
      return { claims };
    } catch (error) {
      if (!(error instanceof CodedError && error.code in agentProblems)) throw error;
      return { claims, reason: error.code, detail: error.message };
    }
  }

  /** Returns the caller that a token stands for at this audience, or the code that rejects it. */
  async credential(token: string, audience: string): Promise<AgentCredential> {
    const { claims, reason } = await this.inspect(token);
    if (reason !== undefined) return { rejected: reason };
    if (!isFor(claims, audience)) return { rejected: agentProblems.audience_mismatch.code };
    return { agent: agentContextOf(claims), caller: callerOf(claims) };
  }

  /** Verifies a Halos access token, or else a workload’s JWT with its optional holder proof. */
  private async verified(
    sent: string,
    type: string | undefined,
    { holder_key: key, holder_proof: proof }: ExchangeForm,
  ): Promise<Claims | WorkloadToken> {
    // Tokens often come from files that end with a newline.
    const token = sent.trim();
    if (type === ACCESS_TOKEN_TYPE) {
      const claims = await this.keys.verify(token);
      if (claims === undefined) throw problemError(agentProblems.delegation_signature_invalid);
      return claims;
    }
    const { settings } = this.services;
    const workload = await this.workloads.verify(token, settings.of(workloadsFile).workloads);
    if (key === undefined || proof === undefined) return workload;
    const { issuer } = this.keys;
    const holder = await verifyHolder({ key, proof, token }, [issuer, issuer + TOKEN_PATH]);
    return { ...workload, holder };
  }

  private async responseFor(claims: Claims): Promise<TokenResponse> {
    return {
      access_token: await this.keys.sign(claims),
      issued_token_type: ACCESS_TOKEN_TYPE,
      token_type: 'Bearer',
      expires_in: claims.exp - claims.iat,
      scope: claims.scope,
    };
  }
}

function checkForm(form: ExchangeForm): void {
  if (form.grant_type === undefined) throw rejected('grant_type is required.');
  if (form.grant_type !== EXCHANGE_GRANT) throw problemError(agentProblems.grant_type_unsupported);
  if (form.subject_token === undefined) throw rejected('subject_token is required.');
  for (const [one, other] of [
    ['subject_token', 'subject_token_type'],
    ['actor_token', 'actor_token_type'],
    ['holder_key', 'holder_proof'],
  ] as const) {
    if ((form[one] === undefined) !== (form[other] === undefined)) {
      throw rejected(`${one} and ${other} must be sent together.`);
    }
  }
  for (const name of ['subject_token_type', 'actor_token_type', 'requested_token_type'] as const) {
    if (![undefined, JWT_TYPE, ACCESS_TOKEN_TYPE].includes(form[name])) {
      throw rejected(`${name} must be ${JWT_TYPE} or ${ACCESS_TOKEN_TYPE}.`);
    }
  }
  if (form.actor_token !== undefined && form.subject_token_type === JWT_TYPE) {
    throw rejected('Delegation requires the access token of the parent as subject_token.');
  }
  const hasWorkload = [form.subject_token_type, form.actor_token_type].includes(JWT_TYPE);
  if (form.holder_key !== undefined && !hasWorkload) {
    throw rejected('holder_key applies only to workload tokens.');
  }
}
