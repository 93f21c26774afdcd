/**
 * Demo sample: a leaked secret. A tool prints a made-up token, which the gateway notices in the
 * agent's next model call.
 */

import { hash } from 'node:crypto';
import { operation } from '#client/api/operations.js';
import type { Sample } from './demo.js';
import { completeCall } from './demo-gateway.js';
import { laptopOf } from './people.js';

const USER = 8;
/** The made-up token must look random, because the gateway ignores evident examples. */
const TOKEN = `ghp_${hash('sha1', 'demo', 'hex').slice(0, 36)}`;
const CALL = { name: 'Bash', arguments: '{"command":"git remote -v"}' };
const MESSAGES = [
  { role: 'user', content: 'Where does this repository push to?' },
  { role: 'assistant', tool_calls: [{ id: 'call_1', type: 'function', function: CALL }] },
  { role: 'tool', tool_call_id: 'call_1', content: `origin https://${TOKEN}@github.com/acme/shop` },
];

export const findingSample: Sample = {
  async seed(demo) {
    const issued = await demo.call(
      operation('POST /api/v1/agent-credentials', { body: { agent: 'claude-code' } }),
      laptopOf(demo, USER),
    );
    await completeCall(demo, issued.access_token, { messages: MESSAGES });
  },
};
