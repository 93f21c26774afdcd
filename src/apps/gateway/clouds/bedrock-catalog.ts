/**
 * Finds a model's ID on Amazon Bedrock in the price catalog. Bedrock serves most models through an
 * inference profile, a prefix such as `global.` or `eu.` that selects where they run, and not every
 * model has every profile. `ModelTable` uses the result to send the right ID, or to warn that the
 * model is not listed under the configured profile.
 */

import { isSameModel } from '#policy/names/aliases.js';
import type { PriceCatalog } from '#pricing/published-prices.js';
import { bedrockId, type Cloud, type Vendor } from './cloud.js';

/** The prefixes of the catalog's entries: one for the global profile, and one for all others. */
const ENTRY_PREFIX = /^(?:global|regional)\./;
/** Only dated IDs are exact: the catalog adds `-v1:0` to others that have no suffix at Bedrock. */
const DATED_ID = /-20\d{6}-v\d+:\d+$/;
/** A made-up profile. A catalog rule that matches it ignores profiles, and so proves none. */
const NO_PROFILE = 'none';

/** A model's listing. Both fields are absent if the catalog cannot tell, as for a newer model. */
export interface Listing {
  readonly id?: string;
  /** A warning, if the catalog lists the model or its vendor only under other profiles. */
  readonly unlisted?: string;
}

export class BedrockCatalog {
  private readonly ids: readonly string[];
  private readonly vendors = new Map<string, readonly Vendor[]>();

  constructor(private readonly catalog: PriceCatalog) {
    this.ids = catalog.ids('aws');
  }

  /**
   * Looks up a vendor's model name or a pattern. The ID never has another profile than the cloud's.
   */
  find(cloud: Cloud | undefined, model: string): Listing {
    const profile = cloud?.type === 'bedrock' ? cloud.inferenceProfile : undefined;
    if (profile === undefined || !/^(?:claude|gpt)-/.test(model)) return {};
    const known = this.ids.filter((id) => isSameModel(id, model));
    // Such a model has no profiles, and runs in the provider's own region.
    const inRegion = known.find((id) => !ENTRY_PREFIX.test(id));
    if (inRegion !== undefined) return { id: inRegion };
    const vendors = this.vendorsUnder(profile);
    if (vendors.length === 0) return {};
    const lacks = `The catalog lists no ${profile} inference profile on Bedrock for`;
    if (known.length === 0) {
      const isLacking = /^gpt-[\d*]/.test(model) && !vendors.includes('openai');
      return isLacking ? { unlisted: `${lacks} any model of OpenAI.` } : {};
    }
    const dated = known.filter((id) => DATED_ID.test(id)).sort();
    const id = dated.at(-1)?.replace(ENTRY_PREFIX, `${profile}.`) ?? bedrockId(profile, model);
    return this.has(id) ? { id } : { unlisted: `${lacks} ${model}.` };
  }

  knowsProfile(profile: string): boolean {
    return this.vendorsUnder(profile).length > 0;
  }

  /** Returns the vendors with models under this profile; none if the catalog does not know it. */
  private vendorsUnder(profile: string): readonly Vendor[] {
    let vendors = this.vendors.get(profile);
    if (vendors === undefined) {
      const names = this.ids.map((id) => id.replace(ENTRY_PREFIX, ''));
      const listed = names.filter(
        (name) => this.has(`${profile}.${name}`) && !this.has(`${NO_PROFILE}.${name}`),
      );
      vendors = (['anthropic', 'openai'] as const).filter((vendor) =>
        listed.some((name) => name.startsWith(`${vendor}.`)),
      );
      this.vendors.set(profile, vendors);
    }
    return vendors;
  }

  private has(id: string): boolean {
    return this.catalog.price('aws', id) !== undefined;
  }
}
