/**
 * The features of the model APIs that some providers lack, such as web search on Bedrock. Routing,
 * failover and `adapt` all read this table.
 */
import type { Cloud } from './cloud.js';

export type Feature =
  | 'thread'
  | 'fallbacks'
  | 'web_search'
  | 'speed'
  | 'search_route'
  | 'previous_response_id'
  | 'conversation';

interface Support {
  /** The clouds that lack the feature. A provider without a `cloud` has every feature. */
  readonly lackedBy: readonly Cloud['type'][];
  /** Its flag in `anthropic-beta`, which `adapt` drops for those clouds. */
  readonly beta?: string;
  /** The field of this name stands for earlier messages, which dropping it would lose. */
  readonly carriesHistory?: true;
}

export const FEATURES: Readonly<Record<Feature, Support>> = {
  // Anthropic's API
  thread: { lackedBy: ['bedrock', 'vertex'], beta: 'message-threads-*', carriesHistory: true },
  fallbacks: { lackedBy: ['bedrock', 'vertex', 'azure'], beta: 'server-side-fallback-*' },
  web_search: { lackedBy: ['bedrock'] },
  speed: { lackedBy: ['bedrock'], beta: 'fast-mode-*' },
  // OpenAI's API
  search_route: { lackedBy: ['bedrock', 'vertex', 'azure'] },
  previous_response_id: { lackedBy: [], carriesHistory: true },
  conversation: { lackedBy: [], carriesHistory: true },
};

export const FEATURE_NAMES = Object.keys(FEATURES) as Feature[];

export interface FeatureSettings {
  readonly cloud?: Cloud | undefined;
  readonly keep?: readonly string[] | undefined;
  readonly dropFields?: readonly string[] | undefined;
}

/**
 * Returns whether a provider has the feature. Its `keep` declares that a cloud has gained a
 * feature, and its `dropFields` that a server lacks one.
 */
export function supports({ cloud, keep, dropFields }: FeatureSettings, feature: Feature): boolean {
  const { lackedBy, carriesHistory } = FEATURES[feature];
  if (carriesHistory && dropFields?.some((path) => path.split('.')[0] === feature)) return false;
  return cloud === undefined || !lackedBy.includes(cloud.type) || keep?.includes(feature) === true;
}

export function lackedFeatures(settings: FeatureSettings): Feature[] {
  return FEATURE_NAMES.filter((feature) => !supports(settings, feature));
}
