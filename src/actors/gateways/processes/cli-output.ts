/** Implements `halo gateway processes` and `halo gateway forget`. */

import { type Api, ApiError } from '#command-line/api/api.js';
import type { CommandOutput } from '#command-line/program/command.js';
import { below, type Column, factsText, minor, printable } from '#command-line/program/console.js';
import { screenfulTable } from '#command-line/program/screenful.js';
import { shortId } from '../../kill-list/ack-status.js';
import { allGateways } from '../cli-output.js';

/** How many characters of a configuration's revision are shown: enough to tell two apart. */
const REVISION_SHOWN = 6;

async function allProcesses(api: Api) {
  const { items, version } = await allGateways(api, false);
  const processes = items.flatMap(({ id, name, processes = [] }) =>
    processes.map((one) => ({ gateway: id, name, ...one })),
  );
  return { items: processes, version };
}

export async function listProcesses(api: Api): Promise<CommandOutput> {
  const value = await allProcesses(api);
  const { items, version } = value;
  const columns: ReadonlyArray<Column<(typeof items)[number]>> = [
    { heading: 'PROCESS', value: ({ id }) => shortId(id) },
    { heading: 'GATEWAY', value: ({ name }) => name },
    below({ heading: 'HOST', value: ({ host }) => host }),
    { heading: 'CONFIG', value: ({ revision = '-' }) => revision.slice(0, REVISION_SHOWN) },
    minor({ heading: 'VERSION', value: ({ ackVersion }) => String(ackVersion ?? '-') }),
    {
      heading: 'STATE',
      value: ({ connected, ackVersion = 0 }) => {
        if (!connected) return 'not connected';
        return ackVersion < version ? 'behind' : 'current';
      },
    },
  ];
  const none = 'No gateway process has identified itself.\n';
  return { value, text: items.length === 0 ? none : screenfulTable(columns, items) };
}

/** Stops kills from awaiting a process. `wanted` is its ID, or the short form that lists show. */
export async function forgetProcess(api: Api, wanted: string): Promise<CommandOutput> {
  const { items } = await allProcesses(api);
  const matches = items.filter(({ id }) => id === wanted || shortId(id) === wanted);
  // A process that was given another gateway's token is listed under both.
  const vanished = matches.filter(({ connected }) => !connected);
  const [found] = [...vanished, ...matches];
  if (found === undefined) {
    throw new ApiError(`no process has the ID ${printable(wanted)}: see halo gateway processes`);
  }
  if (vanished.some(({ id }) => id !== found.id)) {
    throw new ApiError('several processes match: use an ID from halo gateway processes --json');
  }
  const { gateway, name, id, host } = found;
  const path = { id: gateway, process: id };
  return {
    value: await api.call('DELETE /api/v1/gateways/{id}/processes/{process}', { path }),
    text: factsText([
      ['forgotten', id],
      ['gateway', name],
      ['host', host],
    ]),
  };
}
