/**
 * Checks the target of `halo kill`: a mistyped name would block nothing but look like a success.
 */

import { type Api, ApiError } from '../../../command-line/api.js';
import type { Output } from '../../../command-line/command.js';
import { printable } from '../../../command-line/console.js';
import { isUnknownUser, unknownUserText } from '../../../command-line/unknown-user.js';
import { canonicalHostPattern } from '../../../policy/request/resource-groups.js';

/** What servers and policies know; people have kinds of their own beside them. */
const KINDS = [
  'device',
  'user',
  'agent',
  'workload',
  'model',
  'provider',
  'mcp-server',
  'tool',
  'host',
  'skill',
  'experiment',
  'rollout',
  'mandate',
];

/** What is to be killed. */
export interface Target {
  readonly kind: string;
  readonly id: string;
}

/**
 * Kills it, and says what is odd about it. A person at a terminal is asked first, unless `sure`;
 * where nobody can answer nothing holds up a kill. Rejects with `ApiError` on a no.
 */
export async function killChecked<Killed>(
  api: Api,
  target: Target,
  { err, confirm }: Pick<Output, 'err' | 'confirm'>,
  sure: boolean,
  kill: () => Promise<Killed>,
): Promise<Killed> {
  const isOdd = doubtAbout(api, target).then((doubt) => {
    if (doubt !== undefined) err(`halo: ${printable(doubt)}\n`);
    return doubt !== undefined;
  });
  if (confirm !== undefined && !sure && (await isOdd)) {
    if (!(await confirm('Kill it anyway?'))) throw new ApiError('nothing was killed');
  }
  const killed = await kill();
  await isOdd;
  return killed;
}

async function doubtAbout(api: Api, { kind, id }: Target): Promise<string | undefined> {
  if (!KINDS.includes(kind)) {
    return `${kind} is a custom kind; the built-in kinds are ${KINDS.join(', ')}`;
  }
  if (kind === 'device' && (await isMissing(api, `/api/v1/devices/${encodeURIComponent(id)}`))) {
    return `no device has the ID ${id}; \`halo devices\` lists them`;
  }
  if (kind === 'tool' && !id.includes('/')) return 'the gateway names a tool as SERVER/TOOL';
  if (kind === 'host' && canonicalHostPattern(id) === undefined) {
    return `${id} matches no host; write HOST, HOST:PORT or *.DOMAIN`;
  }
  if (kind === 'user' && (await isUnknownUser(api, id))) return unknownUserText(id);
  return undefined;
}

/** Whether the server says that there is none. Any other trouble must not hold up a kill. */
async function isMissing(api: Api, path: string): Promise<boolean> {
  try {
    await api.get(path);
    return false;
  } catch (error) {
    return error instanceof ApiError && error.problem.status === 404;
  }
}
