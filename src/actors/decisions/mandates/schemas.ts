/**
 * The schemas of mandates (approvals given in advance): the signed claims, and the API's responses.
 */

import { array, optional } from 'superstruct';
import {
  count,
  fields,
  integerBetween,
  listOf,
  name,
  opaque,
  textLike,
  time,
  word,
} from '#http/schema/schema.js';
import { DAY_MS } from '#runtime/time/units.js';

export const MANDATE_TYPE = 'halo-mandate+jwt';
export const MANDATE_BYTES_MAX = 8_192;
export const USES_MAX = 10_000;
/**
 * The longest lifetime of a mandate. Lifted kills are retained for eight days, so a mandate expires
 * before a kill is forgotten.
 */
export const LIFETIME_MAX_MS = 7 * DAY_MS;
export const LISTED_MAX = 1_000;
/** A type and an ID of full length. */
const ENTITY_LENGTH_MAX = 1_024;

export const mandateId = textLike(
  /^[A-Za-z0-9][\w.:-]{0,127}$/,
  'a mandate ID: up to 128 letters, digits and _ . : -, starting with a letter or digit',
  'The mandate’s ID, which is its `jti`.',
);

const budget = {
  field: name('The integer context field, such as `amount` or `arguments.amount`.'),
  limit: integerBetween(1, Number.MAX_SAFE_INTEGER, 'The limit of its sum over all redemptions.'),
};
const uses = integerBetween(1, USES_MAX, 'How many requests it can allow.');
const entityName = opaque(ENTITY_LENGTH_MAX, 'An entity as `Type::id`.');

/** The claims of a mandate. Unknown ones are rejected, as ignoring one could drop a restriction. */
export const mandateClaims = fields({
  iss: name('The signer.'),
  aud: name('The audit log’s chain ID.'),
  jti: mandateId,
  sub: entityName,
  user: optional(name('The user whom the agent must act for.')),
  actions: listOf(name('An action ID.'), 1, LISTED_MAX),
  resources: listOf(entityName, 1, LISTED_MAX),
  uses,
  budget: optional(fields(budget)),
  iat: count('Seconds since the Unix epoch.'),
  exp: count('Seconds since the Unix epoch.'),
});

const entity = fields({ type: name('The entity type.'), id: name('The entity ID.') });

export const mandate = fields({
  id: mandateId,
  status: word(
    [
      'active',
      'revoked',
      'expired',
      'exhausted',
      'killed',
      'signer_deprovisioned',
      'key_removed',
      'role_missing',
    ],
    'Only an `active` mandate can be redeemed.',
  ),
  signer: name('The user who signed it.'),
  agent: entity,
  user: optional(name('The user whom the agent must act for.')),
  actions: array(name('An action ID.')),
  resources: array(entity),
  uses,
  remainingUses: count('How many uses are left.'),
  budget: optional(fields({ ...budget, remaining: count('How much of the limit is left.') })),
  ref: name('The audit record of its registration.'),
  registeredAt: time('When it was registered.'),
  expiresAt: time('When it expires.'),
  revoked: optional(
    fields({
      by: name('Who revoked it.'),
      reason: opaque(65_536, 'The stated reason, masked.'),
      at: time('When it was revoked.'),
      ref: name('The audit record of its revocation.'),
    }),
  ),
});

export const registeredMandate = fields({
  id: mandateId,
  ref: mandate.schema.ref,
  warnings: optional(array(opaque(2_048, 'Why the mandate may not work as intended.'))),
});

export const mandateSigner = fields({
  user: name('The key’s user: the `iss` of its mandates.'),
  audience: name('The audit log’s chain ID: the `aud` of mandates.'),
});
