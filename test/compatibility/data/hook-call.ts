/** Hook calls as the `halod` of the running server's release sends them. No command is ever run. */
import { bodyOf } from '#apps/halod/hook/event.js';
import type { Site } from './site.js';

const PATH = '/api/v1/hooks/calls';

/**
 * Returns the server's result. The call has only the fields that the server's schema lists. The
 * attempts of one call have the same `id`.
 */
export async function hookCall(
  site: Site,
  credential: string,
  command: string,
  id?: string,
): Promise<any> {
  const { directory } = site.installation;
  const tool = { tool_name: 'Bash', tool_input: { command } };
  const event = { hook_event_name: 'PreToolUse', session_id: 'hooked', cwd: directory, ...tool };
  const body = await bodyOf(JSON.stringify(event), {
    client: 'codex',
    gatewayServers: [],
    home: directory,
    environment: {},
    directory: () => directory,
  });
  const { paths } = (await site.server.call('GET', '/openapi.json')).json;
  const { schema } = paths[PATH].post.requestBody.content['application/json'];
  const actions = body.actions.map((action) => listedIn(schema.properties.actions.items, action));
  const path = id === undefined ? '/hooks/calls' : `/hooks/calls?id=${id}`;
  return site.must('POST', path, listedIn(schema, { ...body, actions }), credential);
}

function listedIn(schema: { readonly properties: object }, fields: object): object {
  return Object.fromEntries(Object.entries(fields).filter(([name]) => name in schema.properties));
}
