/**
 * Moves imported call records and totals from documents, where the file backend keeps them, to
 * their own tables.
 */
import { addTotals, insertCalls } from '../tables/calls.js';

const bodies = (kind: string): string =>
  `(SELECT body::json FROM halo_documents WHERE kind = '${kind}' OFFSET 0)`;

export const MOVE_CALL_DOCUMENTS = `
  ${insertCalls(`${bodies('call-records')} AS d (list), json_array_elements(list) AS r`)};
  ${addTotals(`${bodies('call-total')} AS d (r)`)};
  INSERT INTO halo_call_batches (series, counted, expires_at)
  SELECT id, ('x' || btrim(body, '"'))::bit(1024), expires_at FROM halo_documents
  WHERE kind = 'call-batches';
  DELETE FROM halo_documents WHERE kind IN ('call-records', 'call-total', 'call-batches');
  ANALYZE halo_calls, halo_spend`;
