/**
 * Fails when the newest official SDKs name something that has not been classified. If it is
 * harmless, add it to `request-content.ts` or `price.ts`. Otherwise add it to a list here.
 */
import t from 'tap';
import { JsonObject } from '#apps/gateway/http/json-object.js';
import { inspectContent } from '#apps/gateway/models/request/request-content.js';
import { Price } from '#pricing/price.js';
import { reportMissing } from '#test/fixtures/installed.js';
import { sdkNames } from './fixtures/sdk-types.js';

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
  'bash_code_execution_tool_result',
  'code_execution_tool_result',
  'code_interpreter_call',
  'compaction',
  'compaction_trigger',
  'container_upload',
  'current_time_reminder',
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

t.test('every tool, input item and service tier of the SDKs is classified', async (t) => {
  const directory = process.env['NEWEST_SDKS_DIR'];
  if (directory === undefined) return reportMissing(t, 'NEWEST_SDKS_DIR');
  const { tools, items, tiers } = sdkNames(directory);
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
