/**
 * Approving or denying involves two actors: the decisions actor lists the request's devices, and
 * the devices actor supplies their users. A device's user never changes, so the two cannot race.
 */
import type { Ask } from '#runtime/actors/contract.js';
import { decisions, type Settle, type Settled } from './contract.js';
import { userOfDevice } from './decision-flow.js';

/**
 * Approves, denies or withdraws a request. Rejects with a `CodedError` from `problems.ts`, the
 * runtime or storage.
 */
export async function settle(
  ask: Ask,
  word: 'approve' | 'deny' | 'withdraw',
  input: Settle,
): Promise<Settled> {
  const deviceIds = await ask(decisions).devicesOf(input.ref);
  if (word === 'withdraw') return ask(decisions).withdraw(input);
  const users = await Promise.all(deviceIds.map((device) => userOfDevice(ask, device)));
  const known = users.filter((user) => user !== undefined);
  return ask(decisions)[word]({ ...input, users: known });
}
