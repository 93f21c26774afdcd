/** Who is calling, from a response of forward authentication. Pure. */
import type { KillTarget } from '../../client/gateway.js';

/** An authenticated device or agent. */
export interface Caller {
  readonly user: string | undefined;
  /** Of an agent: the device that obtained the first token of its chain. */
  readonly device: string | undefined;
  readonly agent: string | undefined;
  /** The ID of the first token of the chain. */
  readonly root: string | undefined;
  /** Milliseconds since the Unix epoch; infinite for a device credential. */
  readonly expiresAtMs: number;
  /** A kill of any of these stops the caller. */
  readonly targets: readonly KillTarget[];
  /** Equal for a renewed or narrowed token, but not for another replica of the same workload. */
  readonly identity: string;
}

interface Origin {
  readonly holder?: string;
  readonly type: string;
  readonly id: string;
}

/** The claims of an agent token that the gateway reads. */
interface Claims {
  readonly exp: number;
  readonly halo: {
    readonly root: Origin;
    readonly chain: readonly {
      readonly agent: string;
      readonly jti: string;
      readonly actor?: { readonly jti: string; readonly root: Origin; readonly user?: string };
    }[];
  };
}

/** Undefined unless the body names a device: a misrouted proxy may return 200 for anything. */
export function deviceCaller(body: Readonly<Record<string, unknown>>): Caller | undefined {
  const { id, user } = (body['device'] ?? {}) as { id?: unknown; user?: unknown };
  if (typeof id !== 'string' || typeof user !== 'string') return undefined;
  const targets = [
    { kind: 'device', id },
    { kind: 'user', id: user },
  ];
  const identity = JSON.stringify(targets);
  const noToken = { agent: undefined, root: undefined, expiresAtMs: Infinity };
  return { user, device: id, ...noToken, targets, identity };
}

/** The server has verified the token, so its claims are only decoded. */
export function agentCaller(
  body: Readonly<Record<string, unknown>>,
  token: string,
): Caller | undefined {
  const { name, user, root } = (body['agent'] ?? {}) as Record<string, string | undefined>;
  if (typeof name !== 'string') return undefined;
  const payload = Buffer.from(token.split('.')[1] ?? '', 'base64url').toString();
  const { exp, halo } = JSON.parse(payload) as Claims;
  const targets = [{ kind: halo.root.type, id: halo.root.id }];
  if (user !== undefined) targets.push({ kind: 'user', id: user });
  const replicas = replicaOf(halo.root, halo.chain[0]?.jti);
  for (const [at, { agent, actor }] of halo.chain.entries()) {
    if (at > 0 && actor === undefined) continue;
    if (actor !== undefined) replicas.push(...replicaOf(actor.root, actor.jti));
    targets.push({ kind: 'agent', id: agent });
    if (actor !== undefined) targets.push({ kind: actor.root.type, id: actor.root.id });
    if (actor?.user !== undefined) targets.push({ kind: 'user', id: actor.user });
  }
  const device = halo.root.type === 'device' ? halo.root.id : undefined;
  const identity = JSON.stringify([...targets, ...replicas]);
  return { user, device, agent: name, root, expiresAtMs: exp * 1000, targets, identity };
}

/** A holder key outlasts the workload token that it renews. */
function replicaOf({ type, holder }: Origin, jti = ''): string[] {
  return type === 'workload' ? [holder ?? jti] : [];
}
