import t from 'tap';
import type { Target } from '#coding-agents/parts/setup.js';
import { SETUP_PARTS } from '#coding-agents/registry/setup.js';
import { isToolHook } from '#coding-agents/settings/hook-settings.js';
import { matches } from '../../fixtures/match.js';

const TARGET: Target = {
  home: '~',
  environment: {},
  agent: 'codex',
  gatewayUrl: 'https://gateway.example',
  allowsWebSearch: false,
  hookMode: 'observe',
  mcp: [{ name: 'a.b', url: 'https://mcp.example' }],
  halod: (...words) => ['/my bin/halod', ...words],
};

t.test(
  'each client gets a hook that fails closed, if the policy decides local actions',
  async (t) => {
    for (const { settings } of [SETUP_PARTS['claude-code'], SETUP_PARTS.codex]) {
      const hooksOf = (target: Target) => settings(target).filter(isToolHook);
      const command = "'/my bin/halod' hook codex --gateway-mcp a-b";
      matches(t, hooksOf(TARGET), [
        { isItem: true, value: { hooks: [{ command, onFailure: 'block' }] } },
      ]);
      t.strictSame(hooksOf({ ...TARGET, hookMode: undefined }), []);
    }
  },
);

t.test('the other clients start the hook without a shell, and wait for it', async (t) => {
  for (const agent of ['copilot', 'opencode'] as const) {
    const hooksOf = (target: Target) => SETUP_PARTS[agent].settings(target).filter(isToolHook);
    matches(t, hooksOf(TARGET), [{ value: { exec: '/my bin/halod', timeoutSec: 86_400 } }]);
    t.strictSame(hooksOf({ ...TARGET, hookMode: undefined }), []);
  }
});
