/**
 * Builds the requests of a sample call, to compare a rule's literals with. It uses the hook's own
 * code, on a device that does not exist. Nothing is run or read.
 */
import type { JsonObject } from '#audit/format/canonical-json.js';
import { UnusableCall } from '../hooks/actions.js';
import { localRequest } from '../hooks/requests.js';
import { builtInCall } from '../hooks/tool-calls.js';
import type { Workspace } from '../hooks/workspace.js';

/** Stands for a wildcard in a sample. It is a plain word, in lower case, that no rule contains. */
export const FILLER = 'zqxw';

export const POSIX_DEVICE = deviceWith(`/${FILLER}user`);
export const WINDOWS_DEVICE = deviceWith(`C:/Users/${FILLER}user`);

export interface SampleRequest {
  readonly action: string;
  readonly resource: string;
  readonly context: JsonObject;
}

function deviceWith(home: string): Workspace {
  const directory = `${home}/${FILLER}project`;
  return { home, directory, realPath: (path) => path, exists: () => false };
}

/**
 * Returns the requests for a command or a file read. Empty if the hook could not evaluate the call.
 */
export function sampleRequests(
  kind: 'shell' | 'read',
  text: string,
  device = POSIX_DEVICE,
): SampleRequest[] {
  try {
    const { actions } = builtInCall({ kind, key: 'text' }, { text }, device);
    return actions.map((one) => {
      const request = localRequest({ type: 'Agent', id: FILLER }, one, device.directory);
      return { action: one.action, resource: one.resource, context: request.context ?? {} };
    });
  } catch (error) {
    if (error instanceof UnusableCall) return [];
    throw error;
  }
}

/** The requests for the programs that a command line runs, without those for its files. */
export function sampleCommands(source: string): SampleRequest[] {
  return sampleRequests('shell', source).filter(({ action }) => action === 'shell:run');
}

/** The values of a field that holds a string or a set of strings. */
export function valuesIn(requests: readonly SampleRequest[], field: string): string[] {
  const values = requests.flatMap(({ context }) => context[field] ?? []);
  return [...new Set(values.filter((one) => typeof one === 'string'))];
}

/** Cedar's `like`. `parts` are the texts around the wildcards. */
export function isLike(value: string, parts: readonly string[]): boolean {
  const [first = '', ...middle] = parts;
  const last = middle.pop();
  if (last === undefined) return value === first;
  if (!value.startsWith(first)) return false;
  let end = first.length;
  for (const part of middle) {
    const at = value.indexOf(part, end);
    if (at < 0) return false;
    end = at + part.length;
  }
  return value.length - last.length >= end && value.endsWith(last);
}
