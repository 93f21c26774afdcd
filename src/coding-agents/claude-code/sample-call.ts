/**
 * A model call with the flags, headers and fields that Claude Code sends, with which
 * `halo-gateway check` tests a provider.
 */
import type { Probe } from '../parts/gateway.js';

const BETAS = [
  'claude-code-20250219',
  'interleaved-thinking-2025-05-14',
  'context-management-2025-06-27',
  'per-turn-control-2026-07-01',
  'mid-conversation-tool-changes-2026-07-01',
  'thinking-token-count-2026-05-13',
  'advanced-tool-use-2025-11-20',
  'effort-2025-11-24',
];
const NO_ARGUMENTS = { type: 'object', properties: {} };

export function sampleCall(model: string, text: string, outputTokens: number): Probe {
  const cached = [{ type: 'text', text: 'Be brief.', cache_control: { type: 'ephemeral' } }];
  const tool = { description: 'Does nothing.', input_schema: NO_ARGUMENTS };
  return {
    path: '/messages',
    headers: ['anthropic-version', '2023-06-01', 'anthropic-beta', BETAS.join(',')],
    body: {
      model,
      system: cached,
      messages: [
        { role: 'user', content: [{ type: 'text', text }] },
        { role: 'system', content: cached, output_config: { effort: 'low' } },
      ],
      tools: [
        { name: 'loaded', ...tool },
        { name: 'deferred', ...tool, defer_loading: true },
      ],
      max_tokens: outputTokens,
      thinking: { type: 'adaptive', display: 'omitted' },
      context_management: { edits: [{ type: 'clear_thinking_20251015', keep: 'all' }] },
      output_config: { effort: 'low' },
      stream: true,
    },
  };
}
