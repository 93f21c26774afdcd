/**
 * Finds likely mistakes in a change of an API key. The API returns them as warnings, and `halo` and
 * the console show them before they send the change.
 */
import {
  allowsNoServedModel,
  ownNameWarnings,
  type ServedModels,
} from '#client/admissions/model-lists.js';

export const ENDS_OLD_SECRET =
  'This rotation ends the secret from before the last rotation immediately. An application ' +
  'that still uses it will fail.';

/**
 * Warns of likely mistakes in a key's list of models. `teams` are those of the key's user, whose
 * lists also apply.
 */
export function modelWarnings(
  models: readonly string[] | undefined,
  served: ServedModels,
  teams: readonly { readonly models?: readonly string[] | undefined }[] = [],
): string[] {
  if (models === undefined) return [];
  const ofTeams = teams.flatMap((team) => (team.models ? { models: team.models } : []));
  const ofNames = ownNameWarnings(models, served);
  if (ofNames.length > 0 || !allowsNoServedModel([{ models }, ...ofTeams], served)) return ofNames;
  const list = ofTeams.length === 0 ? 'list' : 'list, together with those of its teams,';
  return [`The key’s ${list} allows none of the models that gateways serve, so its calls fail.`];
}
