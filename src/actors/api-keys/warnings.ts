/**
 * Finds likely mistakes in a change of an API key. The API returns them as warnings, and `halo` and
 * the console show them before they send the change.
 */
import { allowsNoServedModel, type ServedModels } from '#client/admissions/model-lists.js';

export const ENDS_OLD_SECRET =
  'This rotation ends the secret from before the last rotation immediately. An application ' +
  'that still uses it will fail.';

export function modelWarnings(
  models: readonly string[] | undefined,
  served: ServedModels,
): string[] {
  if (models === undefined || !allowsNoServedModel([{ models }], served)) return [];
  return ['The key’s list allows none of the models that gateways serve, so its calls will fail.'];
}
