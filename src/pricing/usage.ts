/**
 * Reads token usage from provider responses: OpenAI chat completions, responses and embeddings, and
 * Anthropic messages, each as a whole body or as the events of a streamed response.
 */

import { Refusals } from './refusals.js';

/** The API format that a provider uses. */
export type Dialect = 'openai' | 'anthropic';

/** What one call is billed for. No token is in more than one count. */
export interface Usage {
  /** Input tokens that were neither read from nor written to the provider's cache. */
  readonly input: number;
  readonly cacheRead: number;
  /** Input tokens that were written to the cache with the default lifetime. */
  readonly cacheWrite: number;
  readonly cacheWrite1h: number;
  /** Output tokens, including reasoning. */
  readonly output: number;
  /** The service tier that the provider reported. */
  readonly tier?: string;
  /** Calls of provider-run tools, by name, such as `web_search`. */
  readonly tools?: Readonly<Record<string, number>>;
  /** The tokens of OpenAI's image tool, which another model bills. The other counts omit them. */
  readonly images?: Usage;
  /** Where the provider reported that it ran the call, such as `us`. */
  readonly region?: string;
  /** The provider bills some of the tokens at a rate that a price entry has no key for. */
  readonly hasUnpricedTokens?: true;
  /** The provider ran code in a container, which it bills by time or by session. */
  readonly hasContainer?: true;
  /** The model that took over after the requested one declined. */
  readonly fallbackModel?: string;
  /** The counts by iteration, if there were several. Each is priced as a call of its own. */
  readonly steps?: readonly UsageStep[];
}

export interface UsageStep extends Usage {
  /** The model that ran the step; absent for the requested model. */
  readonly model?: string;
  /** A refusal that the provider does not bill. Its tokens still count toward rate limits. */
  readonly isUnbilled?: true;
}

type Json = Readonly<Record<string, unknown>>;

/** More than any call uses; a larger count is treated as not reported. */
const COUNT_MAX = 1_000_000_000;
const PRICED_LIFETIME = /^(ttl_30m|ephemeral_(5m|1h)_input)_tokens$/;
const FINAL_RESPONSE_EVENT = /^response\.(completed|incomplete|failed)$/;
/** Output items of the Responses API that the provider runs and bills per call. */
const PROVIDER_TOOL_CALL = /^(web_search|file_search|code_interpreter|image_generation|mcp)_call$/;

export function inputTokens({ input, cacheRead, cacheWrite, cacheWrite1h }: Usage): number {
  return input + cacheRead + cacheWrite + cacheWrite1h;
}

export function readUsage(dialect: Dialect, body: unknown): Usage | undefined {
  const reader = new UsageReader(dialect);
  reader.take(body);
  return reader.usage;
}

/** Reads a bare `usage` object, whose field names reveal its dialect. */
export function readUsageObject(usage: unknown): Usage | undefined {
  const isAnthropic = Object.keys(asObject(usage)).some((key) =>
    /^cache_.*_input_tokens$/.test(key),
  );
  return readUsage(isAnthropic && !('prompt_tokens' in asObject(usage)) ? 'anthropic' : 'openai', {
    usage,
  });
}

/** Collects the usage of one call. Later counts replace earlier ones. Never throws. */
export class UsageReader {
  /** Whether the counts cover the whole response; if not, more output may have been billed. */
  isFinal = false;
  private input: number | undefined;
  private output: number | undefined;
  private cacheRead = 0;
  private cacheWrite = 0;
  private cacheWrite5m = 0;
  private cacheWrite1h = 0;
  /**
   * The iterations that are turns. Anthropic's top-level counts sum these, or only a fallback's.
   */
  private turns: readonly UsageStep[] = [];
  /** Anthropic's other iterations, such as compaction and advice, which are billed in addition. */
  private extraSteps: readonly UsageStep[] = [];
  private readonly refusals = new Refusals();
  private fallbackModel: string | undefined;
  private region: string | undefined;
  private tier: string | undefined;
  private tools: Record<string, number> | undefined;
  private images: Usage | undefined;
  private hasUnpricedTokens = false;
  private hasContainer = false;
  private hasFinished = false;

  constructor(private readonly dialect: Dialect) {}

  /** Takes a parsed response body, or the parsed data of one event of a streamed response. */
  take(value: unknown): void {
    if (this.dialect === 'anthropic') this.takeAnthropic(asObject(value));
    else this.takeOpenAi(asObject(value));
  }

  /** The counts so far. Undefined while the input or output count is missing, or all are zero. */
  get usage(): Usage | undefined {
    if (this.input === undefined || this.output === undefined) return undefined;
    const counts = this.dialect === 'anthropic' ? this.anthropicCounts() : this.openAiCounts();
    const { tier, tools, images, region, fallbackModel } = this;
    return Object.assign(
      counts,
      region === undefined ? undefined : { region },
      tier === undefined ? undefined : { tier },
      tools === undefined ? undefined : { tools },
      images === undefined ? undefined : { images },
      fallbackModel === undefined ? undefined : { fallbackModel },
      this.hasUnpricedTokens ? { hasUnpricedTokens: true } : undefined,
      this.hasContainer ? { hasContainer: true } : undefined,
    );
  }

  /** Splits OpenAI's input count, which includes cached tokens. */
  private openAiCounts(): Usage {
    const all = this.input ?? 0;
    const cacheRead = Math.min(this.cacheRead, all);
    const written = Math.min(this.cacheWrite, all - cacheRead);
    const cacheWrite1h = Math.min(this.cacheWrite1h, written);
    const input = all - cacheRead - written;
    return {
      input,
      cacheRead,
      cacheWrite: written - cacheWrite1h,
      cacheWrite1h,
      output: this.output ?? 0,
    };
  }

  /**
   * Returns Anthropic's counts, by step if there were several. Only the first event breaks cache
   * writes down by lifetime, so their total can outgrow that breakdown.
   */
  private anthropicCounts(): Usage {
    const own = {
      input: this.input ?? 0,
      cacheRead: this.cacheRead,
      cacheWrite: Math.max(this.cacheWrite - this.cacheWrite1h, this.cacheWrite5m),
      cacheWrite1h: this.cacheWrite1h,
      output: this.output ?? 0,
    };
    const { turns, extraSteps, refusals, fallbackModel: model, tier } = this;
    if (turns.length < 2 && extraSteps.length === 0 && refusals.isEmpty) return own;
    const isItemized = turns.length > 0 && tokensOf(sumOf(turns)) >= tokensOf(own);
    const attempts = isItemized ? turns : [model === undefined ? own : { ...own, model }];
    // The reported tier is that of the attempt that answered.
    const withTier = (step: UsageStep): UsageStep =>
      model !== undefined && step.model === model && tier !== undefined ? { ...step, tier } : step;
    const steps = [...refusals.apply<UsageStep>(attempts).map(withTier), ...extraSteps];
    return { ...sumOf(steps), steps };
  }

  private takeOpenAi(event: Json): void {
    const { type } = event;
    const isResponseEvent = typeof type === 'string' && type.startsWith('response.');
    if (isResponseEvent && !FINAL_RESPONSE_EVENT.test(type)) return;
    const body = isResponseEvent ? asObject(event['response']) : event;
    const choice = asObject(asArray(body['choices'])[0]);
    // Some servers send an empty string instead of null.
    if (choice['finish_reason']) this.hasFinished = true;
    if (typeof body['service_tier'] === 'string') this.tier = body['service_tier'];
    if (Array.isArray(body['output'])) this.tools = toolCallsIn(body['output']);
    this.hasContainer ||= asArray(body['output']).some(ranInContainer);
    if (body['tool_usage']) this.takeToolUsage(asObject(body['tool_usage']));
    // Two compatible providers put a streamed response's usage in nonstandard fields.
    const usage = body['usage'] ?? choice['usage'] ?? asObject(body['x_groq'])['usage'];
    if (usage === undefined || usage === null || !this.takeOpenAiCounts(asObject(usage))) return;
    // Some providers report running counts in every chunk.
    this.isFinal = this.usage !== undefined && (this.hasFinished || !('delta' in choice));
  }

  /** Reads OpenAI's `tool_usage`, since one output item can stand for several searches, or none. */
  private takeToolUsage({ web_search: search, image_gen: images }: Json): void {
    const searches = count(asObject(search)['num_requests']);
    if (searches !== undefined) {
      const { web_search: _, ...others } = this.tools ?? {};
      const tools = searches === 0 ? others : { ...others, web_search: searches };
      this.tools = Object.keys(tools).length === 0 ? undefined : tools;
    }
    const { input_tokens: given, output_tokens: made, cached_tokens: cached } = asObject(images);
    const input = count(given) ?? 0;
    const output = count(made) ?? 0;
    if (input + output === 0) return;
    const cacheRead = Math.min(count(cached) ?? 0, input);
    this.images = { input: input - cacheRead, cacheRead, cacheWrite: 0, cacheWrite1h: 0, output };
  }

  private takeOpenAiCounts(usage: Json): boolean {
    const input = count(usage['prompt_tokens']) ?? count(usage['input_tokens']);
    const output = count(usage['completion_tokens']) ?? count(usage['output_tokens']);
    const total = count(usage['total_tokens']);
    if (!(input || output)) return false;
    if (input || this.input === undefined) this.input = input;
    const inputs = asObject(usage['prompt_tokens_details'] ?? usage['input_tokens_details']);
    const cached =
      inputs['cached_tokens'] ??
      usage['prompt_cache_hit_tokens'] ??
      usage['cache_read_input_tokens'];
    this.cacheRead = count(cached) ?? this.cacheRead;
    // LiteLLM reports Anthropic's cache writes under names of its own.
    const written = inputs['cache_write_tokens'] ?? inputs['cache_creation_tokens'];
    this.cacheWrite = count(written) ?? this.cacheWrite;
    const lifetimes = asObject(inputs['cache_creation_token_details']);
    this.cacheWrite1h = count(lifetimes['ephemeral_1h_input_tokens']) ?? this.cacheWrite1h;
    const outputs = asObject(usage['completion_tokens_details'] ?? usage['output_tokens_details']);
    this.hasUnpricedTokens ||=
      hasOtherLifetime(inputs['cache_write_tokens_details']) ||
      [inputs['audio_tokens'], outputs['audio_tokens'], outputs['image_tokens']].some(count);
    const reasoning = count(outputs['reasoning_tokens']) ?? 0;
    // Some providers count reasoning only in the total, or only in the details.
    const fromTotal = total === undefined || input === undefined ? undefined : total - input;
    const visible = output ?? fromTotal;
    if (visible === undefined || visible < 0) return true;
    this.output = Math.max(reasoning > visible ? visible + reasoning : visible, fromTotal ?? 0);
    return true;
  }

  private takeAnthropic(event: Json): void {
    const isStart = event['type'] === 'message_start';
    const message = isStart ? asObject(event['message']) : event;
    const usage = asObject(message['usage']);
    if (message['container'] || asObject(event['delta'])['container']) this.hasContainer = true;
    const isRefusal = this.takeRefusals(event);
    const input = count(usage['input_tokens']);
    const output = count(usage['output_tokens']);
    const cacheRead = count(usage['cache_read_input_tokens']);
    const cacheWrite = count(usage['cache_creation_input_tokens']);
    if (input || cacheRead || cacheWrite) {
      this.input = input ?? this.input ?? 0;
      this.cacheRead = cacheRead ?? this.cacheRead;
      this.cacheWrite = cacheWrite ?? this.cacheWrite;
      const breakdown = asObject(usage['cache_creation']);
      this.hasUnpricedTokens ||= hasOtherLifetime(breakdown);
      this.cacheWrite5m = count(breakdown['ephemeral_5m_input_tokens']) ?? this.cacheWrite5m;
      this.cacheWrite1h = count(breakdown['ephemeral_1h_input_tokens']) ?? this.cacheWrite1h;
    } else if (!output && !isRefusal) return;
    this.output = output ?? this.output;
    this.takeAnthropicExtras(usage);
    if (!isStart && output !== undefined) this.isFinal = this.usage !== undefined;
  }

  /** Notes refusals and handovers. Returns whether the event ends the response with a refusal. */
  private takeRefusals(event: Json): boolean {
    for (const block of [...asArray(event['content']), event['content_block']]) {
      const { type, from, to, trigger } = asObject(block);
      if (type !== 'fallback') continue;
      this.refusals.addHandover(String(asObject(from)['model']), asObject(trigger)['category']);
      const { model } = asObject(to);
      if (typeof model === 'string') this.fallbackModel = model;
    }
    const stop = event['type'] === 'message_delta' ? asObject(event['delta']) : event;
    if (stop['stop_reason'] !== 'refusal') return false;
    this.refusals.setLast(asObject(stop['stop_details'])['category']);
    return true;
  }

  private takeAnthropicExtras(usage: Json): void {
    // Fast mode has its own prices, so it is treated as a tier.
    if (usage['speed'] === 'fast') this.tier = 'fast';
    else if (typeof usage['service_tier'] === 'string') this.tier = usage['service_tier'];
    for (const [field, value] of Object.entries(asObject(usage['server_tool_use']))) {
      const calls = count(value);
      if (calls) this.tools = { ...this.tools, [field.replace(/_requests$/, '')]: calls };
    }
    if (typeof usage['inference_geo'] === 'string') this.region = usage['inference_geo'];
    if (!Array.isArray(usage['iterations'])) return;
    const iterations = asArray(usage['iterations']).map(asObject);
    const isTurn = ({ type }: Json): boolean => type === 'message' || type === 'fallback_message';
    const model = iterations.findLast(({ type }) => type === 'fallback_message')?.['model'];
    if (typeof model === 'string') this.fallbackModel = model;
    this.turns = iterations.filter(isTurn).flatMap(readStep);
    this.extraSteps = iterations.filter((step) => !isTurn(step)).flatMap(readStep);
  }
}

/** Whether any cache writes have a lifetime without a price, such as OpenAI's 12 hours. */
function hasOtherLifetime(breakdown: unknown): boolean {
  return Object.entries(asObject(breakdown)).some(
    ([key, tokens]) => count(tokens) && !PRICED_LIFETIME.test(key),
  );
}

function readStep(step: Json): UsageStep[] {
  const usage = readUsage('anthropic', { usage: { ...step, iterations: null } });
  const { model } = step;
  if (usage === undefined) return [];
  return [typeof model === 'string' ? { ...usage, model } : usage];
}

function tokensOf(usage: Usage): number {
  return inputTokens(usage) + usage.output;
}

function sumOf(steps: readonly Usage[]): Usage {
  const sum = { input: 0, cacheRead: 0, cacheWrite: 0, cacheWrite1h: 0, output: 0 };
  for (const step of steps) {
    for (const key of Object.keys(sum) as (keyof typeof sum)[]) sum[key] += step[key];
  }
  return sum;
}

function ranInContainer(item: unknown): boolean {
  const { type, environment } = asObject(item);
  return type === 'code_interpreter_call' || asObject(environment)['container_id'] !== undefined;
}

function toolCallsIn(items: readonly unknown[]): Record<string, number> | undefined {
  let tools: Record<string, number> | undefined;
  for (const item of items) {
    const { type, action } = asObject(item);
    // Opening a page and searching within it have no fee.
    if (/^(open_page|find)/.test(String(asObject(action)['type']))) continue;
    const name = typeof type === 'string' ? PROVIDER_TOOL_CALL.exec(type)?.[1] : undefined;
    if (name !== undefined) tools = { ...tools, [name]: (tools?.[name] ?? 0) + 1 };
  }
  return tools;
}

function count(value: unknown): number | undefined {
  const isCount = typeof value === 'number' && Number.isInteger(value);
  return isCount && value >= 0 && value <= COUNT_MAX ? value : undefined;
}

const NOTHING: Json = {};

function asObject(value: unknown): Json {
  return typeof value === 'object' && value !== null ? (value as Json) : NOTHING;
}

function asArray(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}
