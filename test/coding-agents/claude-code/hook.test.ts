import t from 'tap';
import { bodyOf } from '#apps/halod/hook/event.js';

const EVENT = { session_id: 's', cwd: '/shop', tool_name: 'Bash', tool_input: { command: 'ls' } };
const SOURCE = { home: '/Users/ann', environment: {}, gatewayServers: [] };

t.test('Claude Code is asked wherever it can show the question', async (t) => {
  const asks = async (permission_mode: string, environment: NodeJS.ProcessEnv) => {
    const event = JSON.stringify({ ...EVENT, permission_mode });
    return (await bodyOf(event, { ...SOURCE, client: 'claude-code', environment })).canConfirm;
  };
  for (const mode of ['default', 'acceptEdits', 'plan', 'auto', 'dontAsk']) {
    t.ok(await asks(mode, { CLAUDE_CODE_ENTRYPOINT: 'cli' }), mode);
    t.notOk(await asks(mode, { CLAUDE_CODE_ENTRYPOINT: 'sdk-cli' }), `${mode} with -p`);
  }
  const versions = ['2-1-233', '2-1-1000', '2-2-0', '3-0-0', '2-1-232', '2-0-999', 'unknown'];
  const inBypass = (version: string) =>
    asks('bypassPermissions', { AI_AGENT: `claude-code_${version}_harness` });
  t.strictSame(await Promise.all(versions.map(inBypass)), [
    true,
    true,
    true,
    true,
    false,
    false,
    false,
  ]);
});
