import { array, optional, record, string, unknown } from 'superstruct';
import { count, fields, integerBetween, name, time } from '../../../http/schema/schema.js';

export const recordShape = (): ReturnType<typeof record<string, unknown>> =>
  record(string(), unknown());

export const statementRecord = fields({
  seq: count('The record’s sequence number.'),
  hash: name('The record’s hash.'),
  at: time('When it happened.'),
  record: recordShape(),
});

export const auditPage = fields({
  items: array(recordShape()),
  next: optional(
    count('The `after` value for the next page (`before` with `tail`). Absent on the last page.'),
  ),
  head: fields({
    seq: integerBetween(
      -1,
      Number.MAX_SAFE_INTEGER,
      'The newest sequence number; -1 if the log is empty.',
    ),
    hash: string(),
  }),
  verified: fields({
    upTo: integerBetween(
      -1,
      Number.MAX_SAFE_INTEGER,
      'All records up to this sequence number are verified.',
    ),
  }),
});
