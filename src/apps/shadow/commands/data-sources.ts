/** Data sources of the `halo-shadow` commands: storage, or a running worker. */

import type { ApiRequest } from '#client/api/operations.js';
import { Api } from '#command-line/api/api.js';
import type { Widened } from '#command-line/api/read-response.js';
import { DATA_OPTIONS, dataLocation, givenPath } from '#command-line/options/data-location.js';
import type { GivenOptions, OptionSpec } from '#command-line/options/option-table.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { openData } from '#startup/open-data.js';
import type { Store } from '#storage/store.js';
import { SHADOW_LISTEN_DEFAULT } from '../options.js';

const GROUP = 'Query a running worker:';

/** Options of commands that query a worker unless storage is specified. */
export const WORKER_OPTIONS = [
  {
    name: 'url',
    value: 'URL',
    group: GROUP,
    help: `Worker URL (default http://${SHADOW_LISTEN_DEFAULT})`,
  },
  {
    name: 'job-token-file',
    value: 'FILE',
    group: GROUP,
    help: 'The job token file of `halo-shadow serve`',
  },
  ...DATA_OPTIONS,
] as const satisfies ReadonlyArray<OptionSpec<string>>;

export async function withStore<Result>(
  given: GivenOptions<string>,
  work: (store: Store) => Promise<Result>,
): Promise<Result> {
  const where = dataLocation(given);
  if (where === undefined)
    throw new UsageError('specify the storage with --data-dir or --database-url-file');
  const { store, close } = await openData(where);
  try {
    return await work(store);
  } finally {
    await close();
  }
}

/** Sends the request to a worker. Returns undefined if the options select storage instead. */
export async function queryWorker<Response>(
  given: GivenOptions<string>,
  request: ApiRequest<Response>,
): Promise<Widened<Response> | undefined> {
  if (dataLocation(given) !== undefined) return undefined;
  const tokenFile = givenPath(given, 'job-token-file');
  if (tokenFile === undefined) {
    throw new UsageError(
      'specify the storage with --data-dir, or query a worker with --job-token-file',
    );
  }
  const url = given.text('url') ?? `http://${SHADOW_LISTEN_DEFAULT}`;
  if (!/^https?:\/\/[^\s/@?#]+\/?$/.test(url)) {
    throw new UsageError(
      `${given.origin('url')} must be a URL such as http://${SHADOW_LISTEN_DEFAULT}`,
    );
  }
  return (await Api.open({ url, tokenFile, tokenOption: '--job-token-file' })).send(request);
}
