/**
 * Decides whether to issue an agent token, and with which claims. There are three ways to get one:
 * - A workload exchanges a token from its own issuer, such as Kubernetes (`forWorkload`).
 * - An agent exchanges its Halos token for a narrower one, or for a sub-agent's (`forChild`).
 * - A device or session requests one for an agent that acts for its user (`issuePersonal`).
 *
 * Each way plans a token that exceeds neither its grant in `workloads.yaml` nor its parent. The
 * planned token is checked like a presented one, and `issued` then writes the audit record.
 *
 * A token’s "chain" has one link for each exchange that led to it, and its "root" is the workload,
 * device or session that got the first token. A "run" is the CI job or pod of a workload. A
 * "sign-in" is a coding agent that has signed in to Halos directly, without `halod`. A gateway can
 * replace secrets in prompts with placeholders, and a token's "guard" is the tag of the
 * placeholders that the agent's hook denies in tool calls.
 *
 * Three audiences are special, and the first two need no grant:
 * - `ACTOR_AUDIENCE`: the token only proves a sub-agent's identity when a parent delegates to it.
 * - `SIGN_IN_AUDIENCE`: the only audience of a sign-in's token.
 * - `HOOKS_AUDIENCE`: the hook of a run's coding agent uses the token to have tool calls decided.
 */

import type { Party } from '#audit/format/event.js';
import { GUARD_VERSION } from '#coding-agents/hooks/secret-placeholder.js';
import { SIGN_IN_AUDIENCE } from '#identity/agent-sign-in.js';
import { HOOKS_AUDIENCE } from '#identity/job.js';
import type { AgentOwners } from '#policy/files/agent-owners.js';
import type { Teams } from '#policy/files/teams-file.js';
import { toError } from '#runtime/failure.js';
import { problemError } from '#runtime/problem.js';
import { type Random, uuidV7 } from '#runtime/random.js';
import { deviceParty, eventTime, userParty } from '#storage/writes/audit-event-kinds.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import { decisionProblems } from '../decisions/problems.js';
import { confirmedTeamsOf } from '../directory/teams.js';
import { userIn } from '../directory/views/state.js';
import {
  ACTOR_AUDIENCE,
  actOf,
  CHAIN_LINKS_MAX,
  type Claims,
  type Link,
  type Root,
  TOKEN_BYTES_MAX,
  TTL_DEFAULT_MS,
  userOf,
  words,
} from './claims.js';
import type { Exchange, Grant, IssuePersonal, TokenRequest, WorkloadToken } from './contract.js';
import { agentProblems } from './problems.js';
import { checkReplay, type ReplayChecked, rejected } from './replay.js';
import type { Personal, Workloads } from './settings.js';
import { rejectionOf, type Snapshot } from './standing.js';

/** The part of the actor's write batch that issuing a token needs. */
export interface Issuing extends Snapshot {
  readonly unit: OpenUnitOfWork;
  readonly random: Random;
  readonly workloads: Workloads;
  readonly owners: AgentOwners;
  readonly teams: Teams;
}

/** A token before it is checked and audited. */
interface Planned extends Pick<Claims, 'sub' | 'aud' | 'scope' | 'exp' | 'halo'> {
  readonly by: Party;
  readonly checked?: ReplayChecked | undefined;
}

/** A new link in the chain, with the upper limits on its scope, audiences and expiry. */
interface Step extends Pick<Grant, 'scope' | 'audiences'>, Pick<Planned, 'exp' | 'checked'> {
  readonly link: Link;
}

/** Characters kept of a holder key's thumbprint: about 128 bits in base64url. */
const HOLDER_LENGTH = 22;
/** The audiences whose calls are recorded with their run. */
const RUN_AUDIENCES = [HOOKS_AUDIENCE, 'halo:gateway', 'halo:egress'];
/** The size of a token's header, signature and dots, in base64url. */
const ENVELOPE_BYTES = 200;

export function isWorkload(token: WorkloadToken | Claims | undefined): token is WorkloadToken {
  return token !== undefined && 'workload' in token;
}

/** Decides an exchange. Throws `exchange_rejected`, `invalid_scope` or `invalid_target`. */
export function exchange(draft: Issuing, input: Exchange): Claims {
  const { subject } = input;
  const planned = isWorkload(subject)
    ? forWorkload(draft, subject, input)
    : forChild(draft, subject, input);
  const rejection = rejectionOf(draft, planned);
  if (rejection !== undefined) throw rejected(rejection.detail ?? rejection.failure);
  return issued(draft, input.issuer, planned);
}

function forWorkload(draft: Issuing, token: WorkloadToken, request: TokenRequest): Planned {
  const checked = checkReplay(draft.unit, token, newId(draft));
  const { agent, workload, run } = token;
  // `HOOKS_AUDIENCE` is left out of the default, so that adding it to an entry does not change what
  // a caller gets who names no audience.
  const defaultAudiences = token.audiences.filter((one) => one !== HOOKS_AUDIENCE);
  const allowed =
    request.audiences.length === 0 && defaultAudiences.length > 0
      ? defaultAudiences
      : token.audiences;
  const aud = audiencesWithin(request, allowed, allowed.length === 1);
  const isForHalos = aud.every((one) => RUN_AUDIENCES.includes(one));
  const root = { ...workloadRoot(token), ...(run && isForHalos && { run }) };
  return {
    sub: `agent:${agent}`,
    aud,
    scope: scopeWithin(request, token.scope),
    exp: seconds(draft.nowMs + token.ttlMs),
    halo: { root, chain: [{ agent, jti: checked.jti }], ...guardOf(request) },
    by: { type: 'workload', id: workload },
    checked,
  };
}

function forChild(draft: Issuing, parent: Claims, input: Exchange): Planned {
  const { root, chain } = parent.halo;
  const { actor } = input;
  if (parent.aud.includes(ACTOR_AUDIENCE)) {
    throw rejected(`A token for ${ACTOR_AUDIENCE} is valid only as actor_token.`);
  }
  if (parent.halo.hook !== undefined) throw rejected('A sign-in’s token cannot be exchanged.');
  if (chain.length >= CHAIN_LINKS_MAX) {
    throw rejected(`A chain can have at most ${CHAIN_LINKS_MAX} links.`);
  }
  if (input.audiences.includes(ACTOR_AUDIENCE)) {
    // An access token cannot prove an agent's identity: the services it calls hold it too.
    const source = 'the agent’s own workload token, device credential or session';
    throw problemError(agentProblems.invalid_target, `${ACTOR_AUDIENCE} requires ${source}.`);
  }
  const step = actor === undefined ? narrowing(draft, parent) : delegation(draft, actor);
  const audiences = parent.aud.filter((one) => step.audiences.includes(one));
  if (audiences.length === 0) {
    const detail = `The parent token has none of the audiences of ${step.link.agent}.`;
    throw problemError(agentProblems.invalid_target, detail);
  }
  const scope = words(parent.scope).filter((one) => step.scope.includes(one));
  return {
    sub: parent.sub,
    aud: audiencesWithin(input, audiences, true),
    scope: scopeWithin(input, scope),
    exp: Math.min(parent.exp, step.exp),
    halo: { root, chain: [...chain, step.link] },
    by: { type: 'agent', id: parent.client_id },
    checked: step.checked,
  };
}

function narrowing(draft: Issuing, { client_id: agent, aud, scope, exp }: Claims): Step {
  return { link: { agent, jti: newId(draft) }, audiences: aud, scope: words(scope), exp };
}

function delegation(draft: Issuing, actor: WorkloadToken | Claims): Step {
  if (!isWorkload(actor)) return delegationByProof(draft, actor);
  const { agent, audiences, scope, ttlMs } = actor;
  const checked = checkReplay(draft.unit, actor, newId(draft));
  const { jti } = checked;
  const link = { agent, jti, actor: { jti, root: workloadRoot(actor) } };
  return { link, audiences, scope, exp: seconds(draft.nowMs + ttlMs), checked };
}

/** Delegates to a sub-agent that proves its identity with its token for `ACTOR_AUDIENCE`. */
function delegationByProof(draft: Issuing, actor: Claims): Step {
  const { nowMs, workloads } = draft;
  const { client_id: agent, halo } = actor;
  const { root } = halo;
  if (actor.aud[0] !== ACTOR_AUDIENCE || halo.chain.length > 1) {
    throw rejected(`actor_token must be underived and have only the audience ${ACTOR_AUDIENCE}.`);
  }
  if (nowMs >= actor.exp * 1000) throw rejected('actor_token has expired.');
  const entry =
    root.type === 'workload'
      ? workloads.workloads.find(({ name }) => name === root.id)
      : workloads.personal.get(agent);
  if (entry?.agent !== agent) throw rejected('workloads.yaml has no entry for actor_token.');
  const user = userOf(actor);
  const proof = { jti: actor.jti, root, ...(user === undefined ? {} : { user }) };
  return {
    link: { agent, jti: newId(draft), actor: proof },
    audiences: entry.audiences,
    scope: words(actor.scope).filter((one) => entry.scope.includes(one)),
    exp: Math.min(actor.exp, seconds(nowMs + entry.ttlMs)),
  };
}

/**
 * Issues a token for an agent that acts for a user. Throws `principal_not_own`, `invalid_scope`,
 * `invalid_target`, or the error with which the new token would be rejected.
 */
export function issuePersonal(draft: Issuing, input: IssuePersonal): Claims {
  const { state, nowMs } = draft;
  const { agent, root } = input;
  const session = root.type === 'session' ? state.sessions.byId.get(root.id) : undefined;
  const user = (root.type === 'session' ? session : state.devices.byId.get(root.id))?.user;
  if (user === undefined) throw problemError(agentProblems.agent_token_revoked);
  const grant = draft.workloads.personal.get(agent);
  const owner = draft.owners.get(agent);
  const isOwner = owner !== undefined && (owner.user === user || owner.device === root.id);
  const groups = session ? state.groups.of(session) : state.groups.inDirectory(user);
  const teams = confirmedTeamsOf(
    draft.teams,
    { groups: state.groups, links: state.bindings },
    user,
    nowMs,
  );
  if (grant === undefined || !(isOwner || isListed(grant, groups, teams))) {
    const detail =
      'The agent needs a personal entry in workloads.yaml, and you must own it or be in one of ' +
      'its groups or teams.';
    throw problemError(decisionProblems.principal_not_own, detail);
  }
  const { generation, signedOut } = userIn(state.directory, user);
  const planned: Planned = {
    sub: `user:${user}`,
    aud: audiencesWithin(input, grant.audiences, grant.audiences.length === 1),
    scope: scopeWithin(input, grant.scope),
    exp: seconds(Math.min(nowMs + grant.ttlMs, session?.expiresAtMs ?? Number.POSITIVE_INFINITY)),
    halo: {
      root: { ...root, generation, signedOut },
      chain: [{ agent, jti: newId(draft) }],
      ...guardOf(input),
    },
    by: session ? userParty(user) : deviceParty(root.id),
  };
  const rejection = rejectionOf(draft, planned);
  if (input.hook !== undefined) {
    // A killed sign-in still gets a token. Without one, the client shows only "session expired".
    // With one, each call is denied with the kill's reason, and the session resumes after the lift.
    const isKilled = rejection?.failure === agentProblems.agent_killed.code;
    if (rejection !== undefined && !isKilled) throw toError(rejection);
    return issued(draft, input.issuer, forSignIn(planned, input.hook, nowMs));
  }
  if (rejection !== undefined) throw toError(rejection);
  return issued(draft, input.issuer, planned);
}

/**
 * Adapts a token to a sign-in: replaces its audiences with `SIGN_IN_AUDIENCE`, and adds `hook`, the
 * secret with which the agent's hook authenticates. The token is short-lived, so that its `guard`
 * soon ends if the hook is found missing.
 */
function forSignIn(planned: Planned, hook: string, nowMs: number): Planned {
  const exp = Math.min(planned.exp, seconds(nowMs + TTL_DEFAULT_MS));
  return { ...planned, aud: [SIGN_IN_AUDIENCE], exp, halo: { ...planned.halo, hook } };
}

/** Whether a `personal` entry covers a user who is in these groups and teams. */
export function isListed(
  entry: Personal,
  groups: readonly string[],
  teams: readonly string[],
): boolean {
  return (
    entry.everyone ||
    entry.groups.some((one) => groups.includes(one)) ||
    entry.teams.some((one) => teams.includes(one))
  );
}

/** Completes the claims, writes the audit record, and marks any workload token as used. */
function issued({ unit, nowMs }: Issuing, iss: string, planned: Planned): Claims {
  const { by, checked, ...claimed } = planned;
  const { root, chain } = claimed.halo;
  const { agent, jti } = chain.at(-1) as Link;
  const claims = { iss, ...claimed, client_id: agent, iat: seconds(nowMs), jti, act: actOf(chain) };
  if ((Buffer.byteLength(JSON.stringify(claims)) * 4) / 3 + ENVELOPE_BYTES > TOKEN_BYTES_MAX) {
    throw rejected('The token would exceed 6 KB. Request fewer scopes or audiences.');
  }
  unit.evidence.record({
    kind: 'agent-token.issued',
    by,
    data: {
      jti,
      agent,
      user: userOf(claims) ?? null,
      root: { type: root.type, id: root.id },
      chain: chain.map((link) => link.jti),
      audiences: [...claims.aud],
      scope: [...words(claims.scope)],
      expiresAt: eventTime(claims.exp * 1000),
      renewal: checked?.isRenewal ?? false,
      guard: claims.halo.guard ?? null,
    },
  });
  checked?.consume();
  return claims;
}

/** A token declares no later version of the guard than this server enforces. */
function guardOf({
  guard,
  guardVersion,
}: TokenRequest): Pick<Claims['halo'], 'guard' | 'guardVersion'> {
  if (guard === undefined) return {};
  return guardVersion ? { guard, guardVersion: Math.min(guardVersion, GUARD_VERSION) } : { guard };
}

/**
 * Returns the requested audiences, or throws if one is not in `allowed`. The exception is a request
 * for `ACTOR_AUDIENCE` alone, which always passes here (`forChild` rejects it earlier). A request
 * for none gets all of `allowed` if `hasDefault` is set, and otherwise throws. For a sign-in,
 * `forSignIn` later replaces the result.
 */
function audiencesWithin(
  { audiences }: TokenRequest,
  allowed: readonly string[],
  hasDefault: boolean,
): readonly string[] {
  if (audiences.length === 0) {
    if (hasDefault) return allowed;
    throw problemError(agentProblems.invalid_target, 'Several audiences are allowed: specify one.');
  }
  if (audiences.length === 1 && audiences[0] === ACTOR_AUDIENCE) return audiences;
  if (audiences.every((one) => allowed.includes(one))) return audiences;
  throw problemError(agentProblems.invalid_target, `Allowed audiences: ${allowed.join(' ')}`);
}

function scopeWithin({ scope }: TokenRequest, allowed: readonly string[]): string {
  if (scope.length === 0) return allowed.join(' ');
  if (scope.every((one) => allowed.includes(one))) return scope.join(' ');
  throw problemError(agentProblems.invalid_scope, `Allowed scopes: ${allowed.join(' ') || 'none'}`);
}

function workloadRoot({ workload, holder }: WorkloadToken): Root {
  const root = { type: 'workload', id: workload, generation: 0, signedOut: 0 } as const;
  return holder === undefined ? root : { ...root, holder: holder.key.slice(0, HOLDER_LENGTH) };
}

function newId({ random, nowMs }: Issuing): string {
  return `agt_${uuidV7(random, Math.floor(nowMs))}`;
}

function seconds(ms: number): number {
  return Math.floor(ms / 1000);
}
