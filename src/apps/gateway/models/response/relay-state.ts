/**
 * The two states of a relay, which change independently.
 *
 *     phase:     open ──▶ charged ──▶ finished       the attempt ends the call
 *                open ──────────────▶ finished       the call fails over, without a charge
 *
 *     transfer:  buffered ──▶ streamed               the content type is SSE
 *                buffered ──▶ undecided ──▶ streamed or buffered
 *                buffered ──▶ passed                 the body is too large to buffer
 */

export type Phase = 'open' | 'charged' | 'finished';

/**
 * How the provider's response reaches the client. It is `undecided` if streaming was requested but
 * the content type is not SSE, until the body's first bytes show what it is.
 */
export type Transfer = 'buffered' | 'undecided' | 'streamed' | 'passed';

export interface RelayState {
  /** The phase, which only `RelayEnd` changes. */
  phase: Phase;
  transfer: Transfer;
  /** The provider's headers for the client: alternating names and values. */
  headers: string[];
}
