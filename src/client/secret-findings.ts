/** What a gateway reports about a secret in a tool result. */
export interface FindingReport {
  readonly kind: string;
  readonly user?: string | undefined;
  readonly agent?: string | undefined;
  readonly session?: string | undefined;
  readonly tool?: string | undefined;
  readonly provider: string;
  /** The secret's SHA-256, in hex. It must not be stored or logged. */
  readonly digest: string;
}
