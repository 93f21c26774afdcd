/** The requests of a Claude Code session: source files, tool calls, and optionally screenshots. */
import { createHash, randomUUID } from 'node:crypto';

export const MODEL = 'claude-sonnet-4-5';
/** A conversation has this many requests here. A real one has ten times as many. */
const REQUESTS = 9;
const TOOLS = 20;
const SCREENSHOT_BYTES = 160_000;
const CACHED = { cache_control: { type: 'ephemeral' } };

export interface ConversationShape {
  /** In the middle request. An odd number, and at least 11. */
  readonly messages: number;
  readonly screenshots: number;
}

/** As the `Read` tool returns a file: numbered lines with quotes, and an arrow beyond ASCII. */
function sourceFile(turn: number): string {
  const lineOf = (line: number): string =>
    line % 3 === 0
      ? `  if (order.state === "open-${turn}") return totalOf(order.items, ${line});`
      : `  const amount${line} = prices.get(item.name) ?? defaultPrice;`;
  return Array.from({ length: 33 }, (_, line) => `     ${line + 1}→${lineOf(line)}`).join('\n');
}

function screenshot(turn: number): object {
  const hasher = createHash('shake128', { outputLength: SCREENSHOT_BYTES });
  const data = hasher.update(String(turn)).digest('base64');
  return { type: 'image', source: { type: 'base64', media_type: 'image/png', data } };
}

/** The model's tool call, and its result. */
function turnOf(turn: number, { screenshots }: ConversationShape, isLast: boolean): object[] {
  const id = `toolu_${String(turn).padStart(24, '0')}`;
  const text = 'I will read the next file, to see how "totalOf" is called. '.repeat(3);
  const call = { type: 'tool_use', id, name: 'Read', input: { file_path: `src/order-${turn}.ts` } };
  const content = turn < screenshots ? [screenshot(turn)] : sourceFile(turn);
  const result = { tool_use_id: id, type: 'tool_result', content, ...(isLast && CACHED) };
  return [
    { role: 'assistant', content: [{ type: 'text', text }, call] },
    { role: 'user', content: [result] },
  ];
}

function toolOf(index: number): object {
  const property = (name: string) => [name, { type: 'string', description: `The ${name} to use.` }];
  const properties = Object.fromEntries(['path', 'pattern', 'command', 'reason'].map(property));
  return {
    name: index === 0 ? 'Read' : `Tool${index}`,
    description: 'Use this tool to work on the user’s project.\n- Quote "paths".\n'.repeat(34),
    input_schema: { type: 'object', properties, required: ['path'], additionalProperties: false },
  };
}

/** Claude Code writes these after the messages. */
const OTHER_FIELDS = JSON.stringify({
  system: [{ type: 'text', text: 'Help the user with software tasks.\n'.repeat(400), ...CACHED }],
  tools: Array.from({ length: TOOLS }, (_, index) => toolOf(index)),
  max_tokens: 32_000,
  stream: true,
}).slice(1);

/** The bytes of each request after its first message, which are the same for all conversations. */
export function requestTails(shape: ConversationShape): Buffer[] {
  const fewestTurns = (shape.messages - 1) / 2 - (REQUESTS - 1) / 2;
  return Array.from({ length: REQUESTS }, (_, index) => {
    const length = fewestTurns + index;
    const turns = Array.from({ length }, (_, turn) => turnOf(turn, shape, turn === length - 1));
    return Buffer.from(`,${JSON.stringify(turns.flat()).slice(1)},${OTHER_FIELDS}`);
  });
}

export interface ConversationRequest {
  readonly session: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer;
}

/** One engineer's requests. Each adds a turn and moves the cache marker, until a new session. */
export function* conversations(tails: readonly Buffer[]): Generator<ConversationRequest, never> {
  for (;;) {
    const session = randomUUID();
    const headers = {
      accept: 'application/json',
      'content-type': 'application/json',
      'anthropic-version': '2023-06-01',
      'user-agent': 'claude-cli/2.1.358 (external, cli)',
      'x-claude-code-session-id': session,
      'x-claude-code-prompt-id': randomUUID(),
    };
    const task = JSON.stringify({ role: 'user', content: `Fix the order ${session}.` });
    const head = Buffer.from(`{"model":"${MODEL}","messages":[${task}`);
    for (const tail of tails) yield { session, headers, body: Buffer.concat([head, tail]) };
  }
}
