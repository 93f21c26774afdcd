/**
 * Authorization decisions. Nothing is cached: the server finds the approval of an identical call,
 * so a client can repeat it through any gateway.
 */
import { type Random, uuidV7 } from '../../runtime/random.js';
import type { Clock } from '../../runtime/time/clock.js';
import { type ErrorCode, Rejection, unavailable } from '../errors.js';
import type { Presented } from './authenticator.js';
import type { Caller } from './caller.js';
import type { GatewayApi } from './gateway-api.js';

/** Carries the ref of an approval, in both directions. */
export const APPROVAL_HEADER = 'x-halo-approval';

/** The server's errors for arguments that are too large, or have no single exact meaning. */
const ARGUMENT_ERRORS: Readonly<Record<string, ErrorCode>> = {
  evidence_too_large: 'body_too_large',
  body_too_large: 'body_too_large',
  evidence_invalid: 'request_invalid',
  body_invalid_json: 'request_invalid',
};

/** What a caller wants to do. */
export interface Intent {
  readonly action: string;
  readonly resource: { readonly type: string; readonly id: string };
  /** The ref of an approval that the client presented. */
  readonly approval?: string | undefined;
  /** Of a tool call. `arguments` is the text of a JSON object. */
  readonly call?: {
    readonly arguments: string;
    readonly mandate: string | undefined;
    readonly round: string;
  };
}

export interface Decision {
  readonly decision: string;
  readonly reasons: readonly string[];
  readonly ref: string;
  /** Of a tool call: the ref of its approval. */
  readonly approval?: string;
  readonly mandate?: string;
}

/** What a decider is made of. */
export interface DeciderOptions {
  readonly api: GatewayApi;
  readonly clock: Clock;
  readonly random: Random;
}

/** One per gateway. */
export class Decider {
  constructor(private readonly options: DeciderOptions) {}

  /** Resolves if the agent, or else the user, is allowed. Throws `Rejection`. */
  async authorize(caller: Caller, presented: Presented, intent: Intent): Promise<Decision> {
    const { action, resource, approval, call } = intent;
    const { agent, user } = caller;
    const { credential, audience } = presented;
    const request =
      agent === undefined
        ? { principal: { type: 'User', id: user }, action, resource }
        : { principal: { type: 'Agent', id: agent }, action, resource, credential, audience };
    const { mandate, round, arguments: all = '{}' } = call ?? {};
    // Spliced in as text, so that the server validates the bytes that the tool will receive.
    const start = JSON.stringify({ ...request, approval, mandate, round }).slice(0, -1);
    const isRedeeming = (approval ?? mandate) !== undefined;
    const made = await this.send(`${start},"arguments":${all}}`, isRedeeming);
    if (made.decision === 'allow') return made;
    if (made.decision === 'deny' && !made.reasons.includes('approval_pending')) {
      throw denied(intent, made);
    }
    const unusable = made.reasons.find((reason) => reason.startsWith('mandate_'));
    const note = unusable === undefined ? '' : ` The mandate does not apply (${unusable}).`;
    throw pendingApproval(made.approval ?? made.ref, call && ` Use the same arguments.${note}`);
  }

  /** If this fails, the follow-up only needs another approval. Never rejects. */
  async awaitFollowUp({ ref }: Decision, round: string): Promise<void> {
    const path = `/api/v1/decisions/${ref}/continue`;
    const headers = ['content-type', 'application/json'];
    const request = { method: 'POST', path, headers, body: JSON.stringify({ round }) } as const;
    await this.options.api.request(request).catch(() => undefined);
  }

  private async send(body: string, isRedeeming: boolean): Promise<Decision> {
    const { api, random, clock } = this.options;
    // A retry on another server must not find the approval redeemed by the first attempt.
    const key = !isRedeeming ? [] : ['idempotency-key', uuidV7(random, clock.wallMs())];
    const headers = ['content-type', 'application/json', ...key];
    const response = await api.request({
      method: 'POST',
      path: '/api/v1/decisions',
      headers,
      body,
    });
    if (response === undefined) throw unavailable('authorization');
    if (response.status !== 200) {
      const { code, detail, title } = response.body;
      const cause = ARGUMENT_ERRORS[String(code)];
      if (cause) throw new Rejection(cause, `Halos cannot evaluate the call: ${detail ?? title}`);
      const message = `Halos rejected the gateway's decision request (${response.body['code']}).`;
      throw new Rejection('gateway_misconfigured', message);
    }
    if (!Array.isArray(response.body['reasons'])) throw unavailable('authorization');
    return response.body as unknown as Decision;
  }
}

function denied({ action, resource }: Intent, made: Decision): Rejection {
  const why = made.reasons.join(', ') || 'no policy permits it';
  const what = `${action} on ${resource.type}::${JSON.stringify(resource.id)}`;
  return new Rejection('policy_denied', `Halos denied ${what}: ${why} (decision ${made.ref}).`);
}

function pendingApproval(ref: string, more = ''): Rejection {
  const message = `This call needs approval ${ref}. Repeat it once it is approved.${more}`;
  return new Rejection('approval_pending', message, { [APPROVAL_HEADER]: ref });
}
