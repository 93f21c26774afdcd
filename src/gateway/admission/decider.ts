/**
 * Authorization decisions. An allow is never cached. An unmodified agent cannot present an
 * approval, so the decider remembers the pending one and presents it with the agent's next attempt.
 */
import { BoundedCache } from '../../runtime/collections/bounded-cache.js';
import { type Random, uuidV7 } from '../../runtime/random.js';
import type { Clock } from '../../runtime/time/clock.js';
import { type ErrorCode, Rejection, unavailable } from '../errors.js';
import type { Presented } from './authenticator.js';
import type { Caller } from './caller.js';
import type { GatewayApi } from './gateway-api.js';

/** Forgetting one only creates another approval request. */
const PENDING_MAX = 10_000;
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
  readonly call?: { readonly arguments: string; readonly mandate: string | undefined };
}

interface Decision {
  readonly decision: string;
  readonly reasons: readonly string[];
  readonly ref: string;
  /** Of a tool call: the ref of its approval. */
  readonly approval?: string;
}

/** What a decider is made of. */
export interface DeciderOptions {
  readonly api: GatewayApi;
  readonly clock: Clock;
  readonly random: Random;
}

/** One per gateway. */
export class Decider {
  private readonly pending = new BoundedCache<string, string>(PENDING_MAX);

  constructor(private readonly options: DeciderOptions) {}

  /** Resolves if the agent, or else the user, is allowed. Throws `Rejection`. */
  async authorize(caller: Caller, presented: Presented, intent: Intent): Promise<void> {
    const { action, resource } = intent;
    const { agent, user } = caller;
    const { credential, audience } = presented;
    const request =
      agent === undefined
        ? { principal: { type: 'User', id: user }, action, resource }
        : { principal: { type: 'Agent', id: agent }, action, resource, credential, audience };
    if (intent.call !== undefined) return this.authorizeCall(request, intent, intent.call);
    const key = JSON.stringify([agent, user, action, resource]);
    const approval = intent.approval ?? this.pending.get(key);
    let made = await this.decide(request, approval);
    const isWaiting = made.reasons.includes('approval_pending');
    if (approval !== undefined && isWaiting) throw pendingApproval(approval);
    if (this.pending.get(key) === approval) this.pending.delete(key);
    if (intent.approval === undefined && made.decision === 'deny' && made.reasons.some(isLapsed)) {
      made = await this.decide(request, undefined);
    }
    if (made.decision === 'allow') return;
    if (made.decision === 'needs_approval') {
      this.pending.set(key, made.ref);
      throw pendingApproval(made.ref);
    }
    throw denied(intent, made);
  }

  /** The server finds the approval of an identical call, so nothing is cached here. */
  private async authorizeCall(request: object, intent: Intent, call: NonNullable<Intent['call']>) {
    const { mandate } = call;
    // Spliced in as text, so that the server validates the bytes that the tool will receive.
    const start = JSON.stringify({ ...request, mandate }).slice(0, -1);
    const made = await this.send(`${start},"arguments":${call.arguments}}`, mandate !== undefined);
    if (made.decision === 'allow') return;
    if (made.decision !== 'needs_approval') throw denied(intent, made);
    const unusable = made.reasons.find((reason) => reason.startsWith('mandate_'));
    const note = unusable === undefined ? '' : ` The mandate does not apply (${unusable}).`;
    throw pendingApproval(made.approval ?? made.ref, ` Use the same arguments.${note}`);
  }

  private decide(request: object, approval: string | undefined): Promise<Decision> {
    return this.send(JSON.stringify({ ...request, approval }), approval !== undefined);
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

/** The approval is used up or expired, as opposed to denied by an approver. */
function isLapsed(reason: string): boolean {
  return reason.startsWith('approval_') && reason !== 'approval_denied';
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
