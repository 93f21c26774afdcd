/** A model and its provider, as `ModelTable` builds them from the configuration and the prices. */
import type { Price } from '#pricing/price.js';
import type { PriceEntry } from '#pricing/price-file.js';
import type { Dialect } from '#pricing/usage.js';
import type { UpstreamSettings } from '../http/upstream.js';
import type { ConfigFile } from './config-file.js';

/** A provider account. Its `url` includes any `/v1`; an `Endpoint.path` is appended. */
export interface Provider extends UpstreamSettings {
  readonly name: string;
  readonly dialect: Dialect;
  /** The chat completion field that `outputCap` inserts. */
  readonly outputLimit: string;
  /** How long a small streamed call waits for headers before it moves. Undefined: no deadline. */
  readonly stallTimeoutMs: number | undefined;
  /** A factor on the prices of tokens, such as a regional surcharge. */
  readonly priceFactor?: number | undefined;
}

/** A model as one provider serves it. */
export interface Model extends Omit<ConfigFile['models'][number], 'provider' | 'providers'> {
  readonly provider: Provider;
  /** With several providers: the model as each of them serves it, in order of preference. */
  readonly candidates?: readonly Model[] | undefined;
  /** The same model as its providers of the other dialect serve it. */
  readonly otherApi?: Model | undefined;
  /** The other model that this fallback serves. Its calls are priced and recorded as that one. */
  readonly servedAs?: string | undefined;
  /** The model that its provider runs, as far as names show it. Default: `name`. */
  readonly realName?: string | undefined;
  /** The model's ID in the catalog, if its cloud has `catalogIds`. */
  readonly cloudId?: string | undefined;
  /** Why the provider does not serve the model. Its calls are then rejected. */
  readonly unavailable?: string | undefined;
  readonly maxInputTokens: number;
  /** `maxInputTokens`, unless that is only a default. */
  readonly contextWindow?: number | undefined;
  readonly maxOutputTokens: number;
  /** The model's price. Without one, its calls are rejected. */
  readonly price: Price | undefined;
  /** The unprocessed price entry. `priceSource` is where it comes from. */
  readonly rates?: PriceEntry | undefined;
  readonly priceSource?: 'file' | 'catalog' | 'fallback' | undefined;
  /** The model of the same family whose price it takes, because it has none of its own. */
  readonly estimatedFrom?: string | undefined;
  /** The nearest model of its family, if the installed catalog lacks it. */
  readonly relative?: string | undefined;
  /** Whether the price is the price file's fallback. */
  readonly fallback?: boolean;
  /** The pattern that matched, if the file does not name the model. */
  readonly pattern?: string | undefined;
}

/** Returns the model once for each API through which it is served. */
export function perApi(model: Model): Model[] {
  return model.otherApi ? [model, model.otherApi] : [model];
}

/** As `perApi`, without the APIs whose calls are rejected as unavailable. */
export function offered(model: Model): Model[] {
  return perApi(model).filter(({ unavailable }) => unavailable === undefined);
}

/** Returns the model as it is served through this API, or else through its only one. */
export function forApi(model: Model, dialect: Dialect): Model {
  return model.otherApi?.provider.dialect === dialect ? model.otherApi : model;
}
