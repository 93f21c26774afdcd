import { Rejection } from '../../errors.js';

export function unpriced(what: string): Rejection {
  return new Rejection('price_missing', `${what} has no price at this gateway.`);
}
