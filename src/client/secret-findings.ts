/** What gateways and servers share about findings, which report a secret in a model call. */

/**
 * The most open findings per user. It fits a large `.env` file, but an agent that prints a vault
 * cannot fill the log.
 */
export const OPEN_FINDINGS_MAX = 100;
/** Begins the ID of a finding, and of its notice. */
export const FINDING_PREFIX = 'sec_';
/** The `tool` of a secret in a user's text. No tool's name has a space. */
export const USER_MESSAGE = 'a user message';
/** The `tool` of a secret in a system prompt or a developer message. */
export const INSTRUCTIONS = 'the instructions';
/** The `tool` of a secret elsewhere in a request, as in a tool definition or permission rule. */
export const SETTINGS = 'the settings';

/** What a gateway reports about a secret in a model call. */
export interface FindingReport {
  readonly kind: string;
  readonly user?: string | undefined;
  readonly agent?: string | undefined;
  readonly session?: string | undefined;
  readonly tool?: string | undefined;
  /** The file that the tool read, or a shortened form of its command. */
  readonly place?: string | undefined;
  readonly provider: string;
  /** The secret's SHA-256, in hex. It must not be stored or logged. */
  readonly digest: string;
  /** The gateway replaced the secret, so the provider did not receive it. */
  readonly hidden?: boolean | undefined;
}

/** Lists all providers that have received a finding's secret. */
export function providersText(finding: {
  readonly provider: string;
  readonly otherProviders?: readonly string[] | undefined;
}): string {
  return [finding.provider, ...(finding.otherProviders ?? [])].join(' and ');
}
