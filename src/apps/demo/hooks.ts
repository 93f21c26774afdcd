/**
 * Demo sample: a Claude Code session under the starter policy. Its `terraform apply` waits for
 * approval.
 */

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { bodyOf } from '#apps/halod/hook/event.js';
import { readHookPolicies, readHookSchema } from '#apps/server/policy/starter-policy.js';
import { operation } from '#client/api/operations.js';
import { shellWord } from '#command-line/program/shell-word.js';
import { systemClock } from '#runtime/time/clock.js';
import type { Demo, Sample } from './demo.js';
import { EMPLOYEE, laptopOf } from './people.js';

const EGRESS = `entity Host;
action "egress" appliesTo { principal: [Agent], resource: [Host], context: { local?: Bool } };
`;
const COMMANDS = [
  'git pull && npm test',
  'cat ~/.aws/credentials',
  'terraform plan',
  'terraform apply',
];
const HOME = '/Users/demo';
const STATE = 'halod';
const EVENT = 'terraform-apply.json';

function eventOf(command: string, session = 'demo-deploy'): string {
  const event = { session_id: session, cwd: `${HOME}/infra`, tool_name: 'Bash' };
  return JSON.stringify({ ...event, tool_input: { command } });
}

/** Requests a decision on a command, as the hook does on the device with this credential. */
export async function callHook(
  demo: Demo,
  credential: string,
  command: string,
  session?: string,
): Promise<void> {
  const source = {
    client: 'claude-code',
    home: HOME,
    environment: {},
    gatewayServers: [],
  } as const;
  const {
    sender: _sender,
    replaces: _replaces,
    ...body
  } = await bodyOf(eventOf(command, session), source);
  await demo.call(operation('POST /api/v1/hooks/calls', { body }), credential);
}

/**
 * The shell command that runs the real hook on the `terraform apply` event. Terraform never runs.
 */
export function hookCommand({ directory }: Demo): string {
  const [state, event] = [STATE, EVENT].map((name) => shellWord(join(directory, name)));
  return `halod hook claude-code --state-dir ${state} < ${event}`;
}

/** Must follow `agentSample`, because it appends to that sample's `personal` list. */
export const hookSample: Sample = {
  policy: {
    'schema.cedarschema': EGRESS + readHookSchema(),
    ...readHookPolicies(),
    'workloads.yaml':
      '  - { agent: claude-code, scope: [], audiences: ["halo:gateway"], everyone: true }\n',
  },
  async seed(demo) {
    // Uses the employee's device, because the admin and the approver cannot approve their own
    // calls.
    const credential = laptopOf(demo, EMPLOYEE);
    for (const command of COMMANDS) await callHook(demo, credential, command);
    type Known = { device: { id: string; user: string } };
    const { device } = await demo.call<Known>(
      { method: 'GET', url: '/api/v1/auth/device' },
      credential,
    );
    const identity = { ...device, url: demo.url, credential, rotatedAtMs: systemClock.wallMs() };
    mkdirSync(join(demo.directory, STATE), { mode: 0o700 });
    writeFileSync(join(demo.directory, STATE, 'device.json'), JSON.stringify(identity));
    writeFileSync(join(demo.directory, EVENT), eventOf('terraform apply'));
  },
};
