/**
 * Obtains the token that `halod token --workload` prints. A token for one of the job's usual
 * audiences is saved (`tokens.ts`), and any other comes from a new exchange each time.
 */
import type { CodingAgent } from '#coding-agents/names.js';
import { MODEL_AUDIENCE } from '#coding-agents/settings/commands.js';
import { isGuardedHere } from '../coverage/survey.js';
import type { DeviceContext } from '../setup/installations.js';
import type { Workload } from '../workload.js';
import { GUARDED_GATEWAY, isJobAudience, JobTokens } from './tokens.js';

interface WorkloadTokenRequest {
  readonly audiences: readonly string[];
  readonly scope: string | undefined;
  /** The coding agent that runs this process as its key helper. */
  readonly client: CodingAgent | undefined;
}

export async function workloadToken(
  { audiences, scope, client }: WorkloadTokenRequest,
  workload: Workload,
  context: DeviceContext,
): Promise<string> {
  const [audience = ''] = audiences;
  const isSaved = isJobAudience(audience) && audiences.length === 1 && scope === undefined;
  if (!isSaved) return workload.token(audiences, scope);
  const isGuarded =
    audience === MODEL_AUDIENCE && client !== undefined && (await isGuardedHere(client, context));
  return new JobTokens(workload, context.host).obtain(isGuarded ? GUARDED_GATEWAY : audience);
}
