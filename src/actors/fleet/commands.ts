/** The `halo fleet` commands, which show devices' posture and versions. */

import { operation } from '#client/api/operations.js';
import { UNCHECKED_REPORT_KIND, uncheckedCallsIn } from '#coding-agents/unchecked-calls.js';
import type { Api } from '#command-line/api/api.js';
import { forDevice } from '#command-line/api/device-name.js';
import { fetchItems, LIMIT, limitOf, listingText } from '#command-line/api/pages.js';
import { readAs } from '#command-line/api/read-response.js';
import { forKnownUser } from '#command-line/api/unknown-user.js';
import { parseChoice } from '#command-line/options/option-values.js';
import type { CommandGroup, CommandOutput, CommandSpec } from '#command-line/program/command.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { bodyOf } from '#http/schema/info.js';
import { devicesText, deviceText, summaryText } from './cli-output.js';
import { DEVICE_KIND, KINDS_MAX } from './contract.js';
import { POINTER_COMMANDS } from './pointer/commands.js';
import {
  devicePosture,
  fleetDevice,
  fleetSummary,
  POSTURES,
  report,
  uncheckedCalls,
} from './schemas.js';

const PAGE_LIMIT_MAX = 500;

const LIST: CommandSpec = {
  usage: 'list',
  description: 'List devices with their posture, version and last report (default)',
  isDefault: true,
  options: [
    {
      name: 'posture',
      value: 'POSTURE',
      help: 'Only compliant, noncompliant or unknown devices; not_compliant selects the last two',
    },
    { name: 'silent', help: 'Only devices whose last report is missing or too old' },
    { name: 'user', value: 'USER', help: 'Only this user’s devices' },
    { name: 'platform', value: 'NAME', help: 'Only devices of this platform' },
    LIMIT,
  ],
  prepare: ({ given }) => {
    const posture = given.text('posture');
    const query = {
      posture: posture && parseChoice('--posture', posture, [...POSTURES, 'not_compliant']),
      reporting: given.on('silent') ? 'silent' : undefined,
      user: given.text('user'),
      platform: given.text('platform'),
    };
    const limit = limitOf(given);
    const request = operation('GET /api/v1/fleet/devices', { query });
    return forKnownUser(query.user, async (api) => {
      const value = await fetchItems(api, request, fleetDevice, {
        limit,
        pageLimitMax: PAGE_LIMIT_MAX,
      });
      return { value, text: listingText(value, limit, devicesText) };
    });
  },
};

const SHOW: CommandSpec = {
  usage: 'show [device]',
  description: 'Show the fleet’s counts and release pointer, or one device’s posture and facts',
  prepare:
    ({ words: [device] }) =>
    async (api, output) => {
      if (device !== undefined) return forDevice(device.trim(), showDevice)(api, output);
      const value = await api.call('GET /api/v1/fleet');
      return { value, text: summaryText(readAs(fleetSummary, value)) };
    },
};

async function showDevice(api: Api, id: string): Promise<CommandOutput> {
  if (id === '') throw new UsageError('[device] is empty');
  const path = { id };
  const posture = readAs(
    devicePosture,
    await api.call('GET /api/v1/devices/{id}/posture', { path }),
  );
  const request = operation('GET /api/v1/fleet/reports', { query: { reporter: id } });
  const { items } = await fetchItems(api, request, report, {
    limit: KINDS_MAX,
    pageLimitMax: KINDS_MAX,
  });
  const factsOf = (kind: string) => items.find((one) => one.kind === kind)?.data ?? {};
  const facts = factsOf(DEVICE_KIND);
  const total = uncheckedCallsIn(factsOf(UNCHECKED_REPORT_KIND));
  const unchecked = total && bodyOf(uncheckedCalls)(total);
  const value = { id, ...posture, facts, ...(unchecked && { unchecked }) };
  return { value, text: deviceText(id, posture, facts, unchecked) };
}

export const FLEET_COMMANDS: CommandGroup = {
  name: 'fleet',
  description: 'Show device posture and versions, and sign release pointers',
  commands: [LIST, SHOW, ...POINTER_COMMANDS],
};
