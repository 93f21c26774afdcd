/** The activity record of one call. It never contains a prompt, a response or arguments. */

/** `total` stands for several model calls whose own records a gateway had no capacity for. */
export const CALL_KINDS = ['model', 'tool', 'tunnel', 'hook', 'total'] as const;

/** The outcome of a model call whose conversation a provider's safety system has stopped. */
export const SAFETY_STOP = 'safety_stop';

/** The server's limit per batch. */
export const CALL_RECORDS_MAX = 500;

type Optional<Fields> = { readonly [Name in keyof Fields]?: Fields[Name] | undefined };

/** Text has 1 to 256 characters, none of them a control character: see `recordText`. */
export interface CallRecord extends Optional<CallDetails>, CallOrigin {
  readonly requestId: string;
  /** When the call ended, in RFC 3339 format. */
  readonly at: string;
  readonly kind: (typeof CALL_KINDS)[number];
  /** `ok`, or an error code. */
  readonly outcome: string;
}

/** What a client reports about itself. */
export interface CallOrigin {
  /** Such as `github.com/acme/shop`. */
  readonly repository?: string | undefined;
  /** The coding agent and its version, such as `codex/0.177.3`. */
  readonly client?: string | undefined;
  /** The client's own ID for the user's message that caused the call. */
  readonly promptId?: string | undefined;
}

export interface CallDetails {
  user: string;
  /** The paying team. */
  team: string;
  agent: string;
  device: string;
  /** The ID of the caller's API key. */
  key: string;
  /** The caller's `run`. */
  run: { readonly [field: string]: string };
  /** The client's own ID for the conversation, which it can choose freely. */
  session: string;
  model: string;
  provider: string;
  tool: string;
  /** The MCP server reported that the tool failed. The outcome is still `ok`. */
  toolError: boolean;
  host: string;
  /** The HTTP status that the provider returned. */
  status: number;
  /** Why the call was denied or ended, in up to `REASON_LENGTH_MAX` characters. */
  reason: string;
  /** The audit ref of the policy decision. */
  decision: string;
  /** The policy rules that denied the call, or require its approval. */
  rules: readonly string[];
  /** The budget that was exhausted, and its subject. */
  budget: string;
  subject: string;
  /** The kill that stopped the call, as `KIND:ID`. */
  kill: string;
  /** Includes the tokens that were read from the provider's cache, or written to it. */
  inputTokens: number;
  cachedTokens: number;
  /** The tokens that were written to the cache with the default lifetime. */
  cacheWriteTokens: number;
  cacheWrite1hTokens: number;
  outputTokens: number;
  /** Which of the model's prices applied, such as `standard` or `fast+long-context`. */
  tier: string;
  /** The call's cost, including `toolMicrousd`. */
  microusd: number;
  /** The fees for tools that the provider ran, such as web search. */
  toolMicrousd: number;
  /** The provider reported no final usage, or a price is estimated. */
  estimated: boolean;
  /** The model is charged at the fallback price. */
  fallback: boolean;
  durationMs: number;
  firstByteMs: number;
  /** For the kind `total`: how many calls it stands for. */
  calls: number;
}

export const REASON_LENGTH_MAX = 600;
const TEXT_LENGTH_MAX = 256;
const UNPRINTABLE = /[\p{Cc}\p{Zl}\p{Zp}\p{Cs}]/gu;

/** Truncates untrusted text and replaces its unprintable characters. */
export function recordText(
  text: string | undefined,
  lengthMax = TEXT_LENGTH_MAX,
): string | undefined {
  if (text === undefined || text === '') return undefined;
  const short = text.length > lengthMax ? `${text.slice(0, lengthMax - 1)}…` : text;
  return short.replace(UNPRINTABLE, '\ufffd');
}

/**
 * Returns whether the call counts in spend reports. Denied calls do not, and so cannot add rows.
 */
export function isBilled(call: Optional<CallDetails>): boolean {
  const { microusd = 0, inputTokens = 0, outputTokens = 0 } = call;
  return microusd + inputTokens + outputTokens > 0;
}

/** Record counts since the client was opened. */
export interface CallCounts {
  readonly waiting: number;
  readonly stored: number;
  /** Records that were replaced by their totals. */
  readonly condensed: number;
  /** Records that were rejected, too old, or without capacity even for their totals. */
  readonly lost: number;
}
