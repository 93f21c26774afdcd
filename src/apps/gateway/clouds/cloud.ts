/**
 * The `cloud` setting of a provider on Amazon Bedrock, Google Vertex AI or Azure: its schema, the
 * base URL that it implies, and the names under which that cloud and the price catalog list a
 * model.
 */
import { define, dynamic, type Infer, object, optional, type Struct } from 'superstruct';
import { VERTEX } from '#pricing/catalog-providers.js';
import type { Dialect } from '#pricing/usage.js';
import { flag, name, word } from '#runtime/yaml/yaml-values.js';

export const CLOUD_TYPES = ['bedrock', 'vertex', 'azure'] as const;

/** Defines a setting that becomes part of a host name or a path, and so must be a plain name. */
function label(example: string, pattern = /^[a-z0-9]([a-z0-9-]{0,62}[a-z0-9])?$/) {
  const expected = `must be a lowercase name such as ${example}`;
  return define<string>(
    'a name',
    (one) => (typeof one === 'string' && pattern.test(one)) || expected,
  );
}

const CLOUDS = {
  bedrock: object({
    type: word('bedrock'),
    region: label('us-east-1'),
    profile: optional(name),
    inferenceProfile: optional(label('global or eu')),
    catalogIds: optional(flag),
  }),
  vertex: object({
    type: word('vertex'),
    // Older project IDs start with a domain and a colon.
    project: label('acme-prod', /^[a-z0-9][a-z0-9.:-]{0,99}$/),
    region: label('global or us-east5'),
    credentialsFile: optional(name),
  }),
  azure: object({ type: word('azure'), resource: label('acme-ai') }),
};

export type CloudOf<Type extends keyof typeof CLOUDS> = Infer<(typeof CLOUDS)[Type]>;
export type Cloud = CloudOf<'bedrock'> | CloudOf<'vertex'> | CloudOf<'azure'>;

export const cloudSettings = dynamic((value) => {
  const type = CLOUD_TYPES.find((one) => one === (value as Partial<Cloud> | null)?.type);
  const unknown = define('a cloud', () => `must have a type: ${CLOUD_TYPES.join(', ')}`);
  return (type === undefined ? unknown : CLOUDS[type]) as unknown as Struct<Cloud, null>;
});

/** A maker of models, as the catalog and Bedrock's IDs name it. */
export type Vendor = 'anthropic' | 'openai';

const DATED = /-(20\d{6})$/;
/** Bedrock's IDs of these models follow no rule, and the catalog lacks those of Opus. */
const BEDROCK_SUFFIXES: ReadonlyMap<string, string> = new Map([
  ['claude-haiku-4-5', '-20251001-v1:0'],
  ['claude-sonnet-4-5', '-20250929-v1:0'],
  ['claude-opus-4-5', '-20251101-v1:0'],
  ['claude-opus-4-6', '-v1'],
]);

/** Returns the cloud's base URL, as the vendor's SDK builds it. */
export function cloudUrl(cloud: Cloud, dialect: Dialect): string {
  const path = dialect === 'anthropic' ? 'anthropic' : 'openai/v1';
  if (cloud.type === 'azure') return `https://${cloud.resource}.services.ai.azure.com/${path}`;
  const { type, region } = cloud;
  if (type === 'bedrock') return `https://bedrock-runtime.${region}.amazonaws.com/${path}`;
  if (region === 'global') return 'https://aiplatform.googleapis.com/v1';
  if (region === 'us' || region === 'eu')
    return `https://aiplatform.${region}.rep.googleapis.com/v1`;
  return `https://${region}-aiplatform.googleapis.com/v1`;
}

/** Derives the cloud's ID from one of Anthropic's or OpenAI's names. Any other is unchanged. */
export function cloudModel(cloud: Cloud | undefined, model: string): string {
  if (cloud?.type === 'vertex' && model.startsWith('claude-')) return model.replace(DATED, '@$1');
  const profile = cloud?.type === 'bedrock' ? cloud.inferenceProfile : undefined;
  return profile === undefined ? model : bedrockId(profile, model);
}

export function bedrockId(profile: string, model: string): string {
  // The open-weight `gpt-oss` models have no profiles.
  if (/^gpt-\d/.test(model)) return `${profile}.openai.${model}`;
  if (!model.startsWith('claude-')) return model;
  const suffix = BEDROCK_SUFFIXES.get(model) ?? (DATED.test(model) ? '-v1:0' : '');
  return `${profile}.anthropic.${model}${suffix}`;
}

/** Whether the catalog decides which models the cloud serves, and under which IDs. */
export function usesCatalogIds(cloud: Cloud | undefined): boolean {
  return cloud?.type === 'bedrock' && cloud.catalogIds === true;
}

/** Returns a model's maker, by its name first: another gateway can serve it through either API. */
export function vendorOf(model: string, dialect: Dialect): Vendor {
  if (model.startsWith('claude-')) return 'anthropic';
  return /^(?:gpt-[\d*]|o\d|codex-)/.test(model) ? 'openai' : dialect;
}

/** Whether the settings select an endpoint that costs more than the list price. */
export function isRegional(cloud: Cloud | undefined): boolean {
  if (cloud?.type === 'vertex') return cloud.region !== 'global';
  return cloud?.type === 'bedrock' && (cloud.inferenceProfile ?? 'global') !== 'global';
}

interface Priced {
  readonly dialect: Dialect;
  readonly cloud?: Cloud | undefined;
  readonly priceFactor?: number | undefined;
}

/**
 * Returns the names under which the price catalog may list a model, best first. Its Bedrock prices
 * include the regional surcharge, so a provider with a `priceFactor` starts from the maker's list
 * price instead.
 */
export function catalogNames(
  { dialect, cloud, priceFactor }: Priced,
  model: string,
): (readonly [provider: string, model: string])[] {
  if (cloud === undefined) return [[vendorOf(model, dialect), model]];
  const plain = model.replace(/^([a-z-]+\.)?(anthropic|openai)\.|^\w+\/|-v\d(:\d)?$/g, '');
  const list = [dialect, plain] as const;
  if (cloud.type !== 'bedrock') return [list, [cloud.type === 'vertex' ? VERTEX : 'azure', plain]];
  const own = ['aws', cloudModel(cloud, model)] as const;
  return priceFactor === undefined ? [own, list] : [list, own];
}
