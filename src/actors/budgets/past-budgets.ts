/**
 * Reads the earlier versions of `budgets.yaml` from the history of accepted policies. Only they
 * show which budgets have been removed, also while no server was running.
 */
import { unpackPolicy } from '#policy/files/policy-archive.js';
import { readSettings } from '#policy/files/settings-file.js';
import type { Store } from '#storage/store.js';
import { budgetsFile } from './settings.js';
import type { KnownBudgets } from './subjects.js';

/** The accepted policies, which the decisions actor stores. */
export interface PolicyHistory {
  /** The digests, most recently accepted first. */
  acceptedDigests(store: Store): Promise<readonly string[]>;
  packedPolicy(store: Store, digest: string): Promise<string | undefined>;
}

/** Caches what it reads. The history's own limits bound the caches. */
export class PastBudgets {
  private byDigest = new Map<string, Version>();

  constructor(
    private readonly store: Store,
    private readonly history: PolicyHistory,
  ) {}

  /** The distinct versions that preceded a policy, newest first. */
  async before(active = ''): Promise<KnownBudgets[]> {
    const digests = await this.history.acceptedDigests(this.store);
    const byText = new Map(this.byDigest.values().map((one) => [one.text, one]));
    const byDigest = new Map<string, Version>();
    // Another replica may have accepted a newer policy, whose budgets have not been removed.
    for (const digest of digests.slice(digests.indexOf(active) + 1)) {
      const text = this.byDigest.get(digest)?.text ?? (await this.textOf(digest));
      byDigest.set(digest, byText.getOrInsertComputed(text, versionOf));
    }
    this.byDigest = byDigest;
    return [...new Set(byDigest.values())].map(({ budgets }) => budgets);
  }

  private async textOf(digest: string): Promise<string> {
    const packed = await this.history.packedPolicy(this.store, digest);
    const files = packed === undefined ? [] : await unpackPolicy(packed);
    return files.find(({ name }) => name === budgetsFile.name)?.text ?? '';
  }
}

interface Version {
  readonly text: string;
  readonly budgets: KnownBudgets;
}

function versionOf(text: string): Version {
  const { name, absent } = budgetsFile;
  // The file is read without its teams, so errors about those are ignored.
  const settings = readSettings([{ name, text }], [budgetsFile], []);
  return { text, budgets: (settings[name] as KnownBudgets | undefined) ?? absent };
}
