/** Lets the request pipeline take part in the writes that a handler makes for its caller. */
import type { ActorContract, Ask, Client } from '#runtime/actors/contract.js';
import { isRecord } from '#runtime/json.js';

type Write = (payload: unknown) => Promise<unknown>;

/**
 * Like `ask`, but each write that names its caller goes through `around`. The other writes are the
 * server's own, such as those that bring another actor up to date.
 */
export function wrapCallerWrites(
  ask: Ask,
  around: (payload: object, write: Write) => Promise<unknown>,
): Ask {
  return <C extends ActorContract>(contract: C) => {
    const client = ask(contract) as unknown as Record<string, Write>;
    const wrapped = { ...client };
    for (const [kind, write] of Object.entries(client)) {
      if (contract.calls[kind]?.type !== 'write') continue;
      wrapped[kind] = (payload) =>
        isRecord(payload) && ('by' in payload || 'caller' in payload)
          ? around(payload, write)
          : write(payload);
    }
    return wrapped as unknown as Client<C>;
  };
}
