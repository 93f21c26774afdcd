/**
 * The coding agents that Halos supports. Each has a folder of its name, with one file for each
 * interface in `parts/`, and `registry/` lists those files by part.
 */

/** Each is also its agent's name in policies. Profile digests depend on this order. */
export const CODING_AGENTS = ['claude-code', 'codex'] as const;
export type CodingAgent = (typeof CODING_AGENTS)[number];

/** A value for every coding agent, so that a missing one is a compile error. */
export type PerAgent<Value> = Readonly<Record<CodingAgent, Value>>;

export function isCodingAgent(name: unknown): name is CodingAgent {
  return CODING_AGENTS.some((one) => one === name);
}

export function perAgent<Value>(valueFor: (agent: CodingAgent) => Value): PerAgent<Value> {
  const entries = CODING_AGENTS.map((agent) => [agent, valueFor(agent)]);
  return Object.fromEntries(entries) as PerAgent<Value>;
}

/** Like `perAgent`, for work that runs concurrently. */
export async function resolvePerAgent<Value>(
  valueFor: (agent: CodingAgent) => Promise<Value>,
): Promise<PerAgent<Value>> {
  const entries = CODING_AGENTS.map(async (agent) => [agent, await valueFor(agent)]);
  return Object.fromEntries(await Promise.all(entries)) as PerAgent<Value>;
}
