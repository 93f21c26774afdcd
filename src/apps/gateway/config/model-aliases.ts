/**
 * Finds the other names of a configured model, so that a kill, a policy or a budget on one name
 * covers the rest. An entry of `gateway.yaml` can call a model `fast` and send it to its provider
 * as `gpt-4o-mini`, which neither name reveals.
 */
import { AliasIndex, isSameModel, mostSpecific } from '#policy/names/aliases.js';
import type { Model } from './model.js';

interface Served {
  readonly kind: 'model';
  /** The name at the provider. */
  readonly id: string;
  readonly provider: string;
  readonly entry: string;
}

function servedAs(model: Model): Served[] {
  return (model.candidates ?? [model]).map(({ provider, providerModel = model.name }) => ({
    kind: 'model',
    id: providerModel,
    provider: provider.name,
    entry: model.name,
  }));
}

export class ModelAliases {
  private readonly served: AliasIndex<Served>;
  private readonly cached = new WeakMap<Model, readonly string[]>();

  /** Indexes `named`, the entries of the configuration that are not patterns. */
  constructor(named: readonly Model[]) {
    // A release's name stands for whichever variant serves a call.
    const renamed = named
      .filter(({ release }) => release === undefined)
      .flatMap(servedAs)
      .filter(({ id, entry }) => !isSameModel(id, entry));
    this.served = new AliasIndex(renamed);
  }

  /**
   * Returns the model's names at its providers, and the entries that send the same model to one of
   * them. An entry for another provider account stays separate, so that rules can tell accounts
   * apart.
   */
  of(model: Model): readonly string[] {
    let aliases = this.cached.get(model);
    if (aliases === undefined) {
      const names = servedAs(model).flatMap(({ id, provider }) => {
        const same = this.served.find('model', id).filter((one) => one.provider === provider);
        return [id, ...same.map(({ entry }) => entry)];
      });
      aliases = [...new Set(names)].filter((name) => name !== model.name);
      this.cached.set(model, aliases);
    }
    return aliases;
  }

  /** Returns the targets whose kill stops the model. */
  killTargets(model: Model): { kind: string; id: string }[] {
    return mostSpecific([model.name, ...this.of(model)]).map((id) => ({ kind: 'model', id }));
  }
}
