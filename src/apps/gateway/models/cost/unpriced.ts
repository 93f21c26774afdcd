import { Rejection } from '../../errors.js';

/** Returns the rejection for a model, tier or feature that the gateway has no price for. */
export function unpriced(what: string): Rejection {
  return new Rejection('price_missing', `${what} has no price at this gateway.`);
}
