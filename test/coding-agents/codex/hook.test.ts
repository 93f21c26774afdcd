import t from 'tap';
import { bodyOf } from '#apps/halod/hook/event.js';
import { matches } from '../../fixtures/match.js';

const EVENT = { session_id: 's', cwd: '/shop', tool_name: 'Bash', tool_input: { command: 'ls' } };
const SOURCE = { home: '/Users/ann', environment: {}, gatewayServers: [] };

t.test('the project does not move with Codex’s workdir, which arrives as cwd', async (t) => {
  const tool_input = { command: 'rm -r data' };
  const event = JSON.stringify({ ...EVENT, turn_id: 't', cwd: '/Users/ann/notes', tool_input });
  const body = await bodyOf(event, { ...SOURCE, client: 'codex', directory: () => '/shop' });
  matches(t, body, { project: '/shop', directory: '/Users/ann/notes' });
  matches(t, body.actions.at(-1), { resource: '/Users/ann/notes/data', place: 'home' });
});
