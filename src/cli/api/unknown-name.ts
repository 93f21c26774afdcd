/** Asks the server about names that match nothing. An error must never fail the command. */
import { isNameKind } from '#policy/names/references.js';
import { isRecord } from '#runtime/json.js';
import { printable } from '../program/console.js';
import { type Api, ApiError, textOf } from './api.js';

/** Undefined if the server cannot tell, for example because it is an older release. */
export async function nameWarnings(
  api: Api,
  kind: string | undefined,
  name: string,
): Promise<string[] | undefined> {
  if (!isNameKind(kind)) return undefined;
  const { warnings } = await optionalGet(api, `/api/v1/names/${kind}/${encodeURIComponent(name)}`);
  return Array.isArray(warnings) ? warnings.flatMap((one) => textOf(one) ?? []) : undefined;
}

/** One line for each of the overview's unmatched names. */
export async function unmatchedNamesText(api: Api): Promise<string> {
  const { problems } = await optionalGet(api, '/api/v1/overview');
  return (Array.isArray(problems) ? problems.filter(isRecord) : [])
    .filter(({ code }) => code === 'name_unmatched')
    .map(({ title, detail }) => `halo: warning: ${printable(`${title}. ${detail}`)}\n`)
    .join('');
}

export async function optionalGet(
  api: Api,
  path: string,
): Promise<Readonly<Record<string, unknown>>> {
  try {
    const found = await api.get(path);
    return isRecord(found) ? found : {};
  } catch (error) {
    if (error instanceof ApiError) return {};
    throw error;
  }
}
