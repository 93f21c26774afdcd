/**
 * A model call with the headers and fields that Codex sends, with which `halo-gateway check` tests
 * a provider.
 */
import type { Probe } from '../parts/gateway.js';

export const LITE_HEADER = 'x-openai-internal-codex-responses-lite';
const NO_ARGUMENTS = { type: 'object', properties: {} };

export function sampleCall(model: string, text: string, outputTokens: number): Probe {
  const tool = { type: 'function', name: 'wait', description: '', parameters: NO_ARGUMENTS };
  const tools = [{ type: 'namespace', name: 'functions', description: '', tools: [tool] }];
  return {
    path: '/responses',
    headers: [LITE_HEADER, 'true'],
    body: {
      model,
      input: [
        { type: 'additional_tools', role: 'developer', tools },
        { type: 'message', role: 'user', content: [{ type: 'input_text', text }] },
      ],
      tool_choice: 'auto',
      parallel_tool_calls: false,
      reasoning: { effort: 'low', context: 'all_turns' },
      include: ['reasoning.encrypted_content'],
      text: { verbosity: 'low' },
      max_output_tokens: outputTokens,
      store: false,
      stream: true,
    },
  };
}
