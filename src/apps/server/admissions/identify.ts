/**
 * Determines an admission's caller from its credential, which is checked only here.
 *
 * An admission is the server's check of one call before a gateway forwards it. The credential is an
 * agent token, a device credential, or of a kind that a module adds (`kinds`), such as an API key.
 */

import { agentContextOf, type Claims, callerOf, holderOf, isFor } from '#actors/agents/claims.js';
import { agents } from '#actors/agents/contract.js';
import type { CredentialKind, Identification } from '#actors/agents/credential-kind.js';
import { agentProblems } from '#actors/agents/problems.js';
import { workloadsFile } from '#actors/agents/settings.js';
import { budgetsOf } from '#actors/budgets/caller-budgets.js';
import { budgetsFile } from '#actors/budgets/settings.js';
import type { AgentCredential } from '#actors/decisions/credential.js';
import { allowedId, allowedUser, devices } from '#actors/devices/contract.js';
import { deviceProblems } from '#actors/devices/problems.js';
import { secretFormatsFile } from '#actors/findings/settings.js';
import type { AdmissionRequest, Caller, Identified } from '#client/admissions/admission-types.js';
import { MODEL_AUDIENCE } from '#coding-agents/settings/commands.js';
import type { RouteContext } from '#http/routes/route.js';
import { digestOf, isWellFormedSecret } from '#identity/secrets.js';
import { schemaFile } from '#policy/files/schema-file.js';
import { modelListsOf, teamsFile } from '#policy/files/teams-file.js';
import { CodedError } from '#runtime/failure.js';
import { problemError } from '#runtime/problem.js';
import { isSignInOn } from '../agent-sign-in/availability.js';

/** The caller behind a credential, with what the later steps of an admission need. */
export interface IdentifiedCaller {
  readonly identified: Identified;
  readonly credential: AgentCredential;
  readonly isPostureExempt?: boolean;
  readonly rejection?: Error | undefined;
}

type Identifier = Pick<CredentialKind, 'identify' | 'reads'>;

const AGENT_TOKEN: Identifier = { identify: identifyAgent, reads: [agents] };
const DEVICE_CREDENTIAL: Identifier = { identify: identifyDevice, reads: [devices, agents] };

/** Selects a credential's kind by its prefix. A JWT is an agent token. */
export function kindOf(credential: string, kinds: readonly CredentialKind[]): Identifier {
  const moduleKind = kinds.find(({ prefix }) => credential.startsWith(prefix));
  return moduleKind ?? (credential.startsWith('eyJ') ? AGENT_TOKEN : DEVICE_CREDENTIAL);
}

/**
 * Returns the caller with its budgets and lists of models. Rejects with the credential's problem,
 * or with that of a kill.
 */
export async function identify(
  request: AdmissionRequest,
  context: RouteContext,
  kinds: readonly CredentialKind[],
): Promise<IdentifiedCaller> {
  const kind = kindOf(request.credential, kinds);
  const {
    credential,
    isPostureExempt = false,
    rejection,
    ...identification
  } = await kind.identify(request, context);
  const budgets = budgetsOf(identification.caller, request, context.settings.of(budgetsFile));
  const teamModelLists = modelListsOf(context.settings.of(teamsFile), identification.caller.teams);
  const secretFormats = context.settings.of(secretFormatsFile);
  const identified = {
    budgets,
    ...(secretFormats.length > 0 && { secretFormats }),
    decidesModels: context.settings.of(schemaFile).decidesModels,
    issuesAgentTokens:
      context.agentTokens.keys.isEnabled && context.settings.of(workloadsFile).personal.size > 0,
    ...identification,
  };
  if (teamModelLists.length > 0)
    identified.modelLists = [...(identification.modelLists ?? []), ...teamModelLists];
  return { identified, credential, isPostureExempt, rejection };
}

async function identifyDevice(
  { credential }: AdmissionRequest,
  context: RouteContext,
): Promise<Identification> {
  const { ask } = context;
  if (!isWellFormedSecret(credential, 'device')) throw problemError(deviceProblems.device_unknown);
  const packed = await ask(devices).authenticate(digestOf(credential));
  const caller = { user: allowedUser(packed), device: allowedId(packed) };
  const targets = [
    { kind: 'device', id: caller.device },
    { kind: 'user', id: caller.user },
  ];
  const { teams, watch } = await ask(agents).identify({ caller, targets });
  const identity = JSON.stringify(targets);
  return { caller: { teams, ...caller }, identity, watch, credential: { caller } };
}

async function identifyAgent(
  request: AdmissionRequest,
  { ask, agentTokens, settings }: RouteContext,
): Promise<Identification> {
  const claims = await agentTokens.keys.verify(request.credential);
  if (claims === undefined) throw problemError(agentProblems.agent_token_invalid);
  const caller = callerOf(claims);
  const { targets, identity } = holderOf(claims);
  const token = { exp: request.recheck ? Infinity : claims.exp, halo: claims.halo };
  const { teams, watch } = await ask(agents).identify({ caller, token, targets });
  const isSignIn = claims.halo.hook !== undefined;
  // A sign-in is a coding agent that logs in without `halod`, and gets its hook from the server.
  if (isSignIn && !isSignInOn(settings)) {
    throw problemError(agentProblems.audience_mismatch, deviceProblems.agent_sign_in_off.detail);
  }
  if (isSignIn ? request.audience !== MODEL_AUDIENCE : !isFor(claims, request.audience)) {
    throw problemError(agentProblems.audience_mismatch, `It needs ${request.audience}.`);
  }
  const expiresAt = new Date(claims.exp * 1000).toISOString();
  const credential = { caller, agent: agentContextOf(claims) };
  return { caller: withTeamsAndRun(caller, teams, claims), identity, expiresAt, watch, credential };
}

/**
 * Returns whom an agent token names, if Halos signed it and `error` rejects it. A gateway can then
 * record the call even if it has never seen the token, and a job learns that it was stopped.
 */
export async function rejectedTokenCaller(
  { credential }: AdmissionRequest,
  error: unknown,
  { agentTokens }: RouteContext,
): Promise<Caller | undefined> {
  if (!(error instanceof CodedError && error.code in agentProblems)) return undefined;
  const claims = await agentTokens.keys.verify(credential);
  return claims && withTeamsAndRun(callerOf(claims), [], claims);
}

function withTeamsAndRun(
  caller: Omit<Caller, 'teams'>,
  teams: Caller['teams'],
  claims: Claims,
): Caller {
  const { run } = claims.halo.root;
  return run === undefined ? { teams, ...caller } : { teams, run, ...caller };
}
