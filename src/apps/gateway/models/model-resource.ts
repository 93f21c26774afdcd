/** The action and the resource under which a policy sees a model call. */

import type { Resource } from '#client/admissions/admission-types.js';
import type { GatewayConfig, Model } from '../config/config.js';

export const MODEL_ACTION = 'model:call';

export function resourceOf({ models }: GatewayConfig, model: Model): Resource {
  const aliases = models.aliases.of(model);
  return { type: 'Model', id: model.name, ...(aliases.length > 0 && { aliases }) };
}
