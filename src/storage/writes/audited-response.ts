/** A write whose payload has `wantsRef` returns its result together with its audit ref. */

/** Returned only if the write recorded an audit event, or repeats one that did. */
export interface AuditedResponse {
  readonly auditRef: string;
  readonly answer: unknown;
}

export function withAuditRef(
  payload: unknown,
  answer: unknown,
  auditRef: string | undefined,
): unknown {
  const isWanted = (payload as { readonly wantsRef?: true } | undefined)?.wantsRef === true;
  return isWanted && auditRef !== undefined
    ? ({ auditRef, answer } satisfies AuditedResponse)
    : answer;
}

export function isAudited(result: unknown): result is AuditedResponse {
  return typeof result === 'object' && result !== null && 'auditRef' in result;
}
