/**
 * Asserts that the SDK's types have the same fields as the routes' schemas. The SDK's are written
 * by hand, so that a project can compile against them without the server. A field that only one
 * side has appears in the compiler's error.
 */
import type { Infer } from 'superstruct';
import type { usageRecord } from '#actors/budgets/schemas.js';
import type { sentCall } from '#actors/calls/schemas.js';
import type { SentAdmission } from '#client/admissions/admission-requests.js';
import type { Admission } from '#client/admissions/admission-types.js';
import type { ConnectionAdmission } from '#client/admissions/connection-types.js';
import type { BodyOf, ResponseOf, Sent } from '#client/api/operations.js';
import type { HoldRequest } from '#client/budgets/hold-types.js';
import type { CallRecord } from '#client/calls/call-record.js';
import type { ReleaseConfig } from '#client/releases/assignment.js';
import type { UsageRecord } from '#client/usage/usage-batch.js';

/** Lists a type's fields at every depth, as in `hold.amounts.tokens: number`. */
type FieldsOf<Value, Path extends string = ''> = Value extends readonly (infer Item)[]
  ? FieldsOf<Item, `${Path}[]`>
  : Value extends object
    ? { [Key in keyof Value & string]: FieldsOf<Value[Key], `${Path}.${Key}`> }[keyof Value &
        string]
    : Value extends string | number | boolean
      ? `${Path}: ${Value extends string ? 'string' : Value extends number ? 'number' : 'boolean'}`
      : never;

/** The SDK leaves the fields of a job's `run` open, because it only passes them on. */
type OpenFields = `${string}.run.${string}`;

type Differences<Sdk, Server> =
  | `only in the SDK: ${Exclude<FieldsOf<Sdk>, FieldsOf<Server> | OpenFields>}`
  | `only on the server: ${Exclude<FieldsOf<Server>, FieldsOf<Sdk> | OpenFields>}`;

/** Fails to compile unless the server accepts every value, also in what it requires. */
type Accepted<Sdk extends Server, Server> = Sdk;

type None<Found extends never> = Found;

export type SdkDifferences = [
  None<Differences<SentAdmission[], BodyOf<'POST /api/v1/admissions'>['admissions']>>,
  None<Differences<Admission[], ResponseOf<'POST /api/v1/admissions'>['admissions']>>,
  None<Differences<ConnectionAdmission, ResponseOf<'POST /api/v1/admissions/connection'>>>,
  None<Differences<HoldRequest, BodyOf<'POST /api/v1/holds'>>>,
  None<Differences<CallRecord, Infer<typeof sentCall>>>,
  None<Differences<UsageRecord, Infer<typeof usageRecord>>>,
  None<Differences<ReleaseConfig[], ResponseOf<'GET /api/v1/releases'>['items']>>,
];

export type SdkRequests = [
  Accepted<SentAdmission, BodyOf<'POST /api/v1/admissions'>['admissions'][number]>,
  Accepted<HoldRequest, BodyOf<'POST /api/v1/holds'>>,
  Accepted<CallRecord, Sent<Infer<typeof sentCall>>>,
  Accepted<UsageRecord, Sent<Infer<typeof usageRecord>>>,
];
