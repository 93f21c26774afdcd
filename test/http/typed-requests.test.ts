/** The compiler checks these cases: if one changes, this file fails to build. */
import t from 'tap';
import { type InputOf, type OperationName, operation } from '#client/api/operations.js';

type Revoke = 'POST /api/v1/devices/{id}/revoke';
type Rotate = 'POST /api/v1/devices/{id}/rotate';
type Accepts<Name extends OperationName, Body> =
  { path: { id: string }; body: Body } extends InputOf<Name, undefined, Body> ? true : false;

export const ACCEPTED: [
  knownField: Accepts<Revoke, { reason: string }>,
  unknownField: Accepts<Revoke, { reason: string; why: string }>,
  fieldOfBothOperations: Accepts<
    Revoke | 'POST /api/v1/me/devices/{id}/revoke',
    { reason: string }
  >,
  fieldOfOneOperation: Accepts<Revoke | Rotate, { reason: string }>,
  missingFieldOfOneOperation: Accepts<Revoke | Rotate, Record<never, never>>,
] = [true, false, true, false, false];

t.test('a request has the method, the encoded path and the body of its operation', async (t) => {
  const body = { reason: 'Lost.' };
  t.strictSame(operation('POST /api/v1/devices/{id}/revoke', { path: { id: 'a/b' }, body }), {
    method: 'POST',
    url: '/api/v1/devices/a%2Fb/revoke',
    body,
  });
});
