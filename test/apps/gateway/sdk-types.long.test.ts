/**
 * Fails when the newest official SDKs name something that has not been classified. If it is
 * harmless, add it to `request-content.ts` or `price.ts`. Otherwise add it to a list here.
 */
import t from 'tap';
import { JsonObject } from '#apps/gateway/http/json-object.js';
import { inspectContent } from '#apps/gateway/models/request/request-content.js';
import { Price } from '#pricing/price.js';
import { reportMissing } from '#test/fixtures/installed.js';
import { throwsWith } from '#test/fixtures/match.js';
import { prepared } from './fixtures/prepared.js';
import { sdkNames } from './fixtures/sdk-types.js';

/** Top-level fields that start work at the provider, so a default model rejects them. */
const CLOSED_FIELDS = ['audio', 'background', 'mcp_servers', 'multi_agent', 'web_search_options'];
/** The gateway reads these to route, check or price a call. */
const READ_FIELDS = [
  'container',
  'conversation',
  'fallbacks',
  'inference_geo',
  'input',
  'max_completion_tokens',
  'max_output_tokens',
  'max_tokens',
  'messages',
  'modalities',
  'model',
  'moderation',
  'n',
  'previous_response_id',
  'prompt',
  'service_tier',
  'speed',
  'store',
  'stream',
  'stream_options',
  'system',
  'thread',
  'tool_choice',
  'tools',
];
/** These start no work beyond the call's own tokens. One that does belongs in `CLOSED_FIELDS`. */
const PASSED_FIELDS = [
  'access_programs',
  'background_options',
  'betas',
  'billing_policy',
  'cache_control',
  'compaction',
  'context_management',
  'diagnostics',
  'dimensions',
  'encoding_format',
  'fallback_credit_token',
  'frequency_penalty',
  'function_call',
  'functions',
  'image',
  'include',
  'instructions',
  'logit_bias',
  'logprobs',
  'max_tool_calls',
  'metadata',
  'output_config',
  'output_format',
  'parallel_tool_calls',
  'prediction',
  'presence_penalty',
  'prompt_cache_key',
  'prompt_cache_options',
  'prompt_cache_retention',
  'reasoning',
  'reasoning_effort',
  'response_format',
  'resumption',
  'safety_identifier',
  'seed',
  'server_timeout_minutes',
  'stop',
  'stop_sequences',
  'storage_routing',
  'temperature',
  'text',
  'thinking',
  'top_logprobs',
  'top_p',
  'truncation',
  'user',
  'user_profile_id',
  'verbosity',
  'workspace_id',
];
/** The provider can run these, so they need `providerTools`. */
const HOSTED_TOOLS = [
  'advisor',
  'clock',
  'code_execution',
  'code_interpreter',
  'file_search',
  'image_generation',
  'mcp',
  'mcp_servers',
  'programmatic_tool_calling',
  'tool_search',
  'tool_search_tool_bm25',
  'tool_search_tool_regex',
  'video_read',
  'web_fetch',
  'web_search',
  'web_search_preview',
];
/** Their tokens may not all be in the request, so a maximum hold covers the context window. */
const UNBOUNDED_ITEMS = [
  'advisor_tool_result',
  'agent_message',
  'bash_code_execution_tool_result',
  'code_execution_tool_result',
  'code_interpreter_call',
  'compaction',
  'compaction_trigger',
  'container_upload',
  'current_time_reminder',
  'encrypted_content',
  'file_search_call',
  'image_generation_call',
  'input_audio',
  'input_video_reference',
  'mcp_approval_request',
  'mcp_approval_response',
  'mcp_call',
  'mcp_list_tools',
  'mcp_tool_listing',
  'mcp_tool_result',
  'mcp_tool_use',
  'multi_agent_call',
  'multi_agent_call_output',
  'program',
  'program_output',
  'reasoning_deadline',
  'server_tool_use',
  'text_editor_code_execution_tool_result',
  'tool_search_tool_result',
  'video_metadata_call',
  'video_metadata_call_output',
  'video_read_call',
  'video_read_call_output',
  'web_fetch_tool_result',
  'web_search_call',
  'web_search_tool_result',
];
/** No factor estimates these, so they need a price in the catalog or the price file. */
const PRICED_TIERS = ['scale', 'ultrafast'];

const inspect = (body: object) => inspectContent(new JsonObject(Buffer.from(JSON.stringify(body))));

t.test('every field, tool, input item and service tier of the SDKs is classified', async (t) => {
  const directory = process.env['NEWEST_SDKS_DIR'];
  if (directory === undefined) return reportMissing(t, 'NEWEST_SDKS_DIR');
  const { fields, tools, items, tiers } = sdkNames(directory);
  t.strictSame(fields, [...CLOSED_FIELDS, ...READ_FIELDS, ...PASSED_FIELDS].sort(), 'fields');
  for (const field of CLOSED_FIELDS) {
    throwsWith(t, () => prepared('responses', { [field]: { enabled: true } }), {
      name: 'Rejection',
    });
  }
  const passed = JSON.stringify(Object.fromEntries(PASSED_FIELDS.map((field) => [field, {}])));
  t.equal(prepared('responses', passed).body.toString(), passed);
  const { providerTools } = inspect({ tools: tools.map((type) => ({ type })) });
  t.strictSame([...providerTools].sort(), HOSTED_TOOLS, 'tools');
  const unbounded = items.filter((type) => inspect({ input: [{ type }] }).isUnbounded);
  t.strictSame(unbounded, UNBOUNDED_ITEMS, 'input items');
  const price = new Price({ input: 1, output: 1 }, 'openai', 1, 'gaps');
  t.strictSame(
    tiers.filter((tier) => !price.hasTier(tier)),
    PRICED_TIERS,
    'service tiers',
  );
});
