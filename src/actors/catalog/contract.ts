import type { View } from '#http/schema/view.js';
import type { Difference } from '#policy/changes/difference.js';
import type { PolicyVersions } from '#policy/changes/policy-difference.js';
import type { Setting } from '#policy/changes/settings.js';
import { actor, read, write } from '#runtime/actors/contract.js';
import { FINDING_CALLS } from './findings/contract.js';
import type { catalog, publication } from './schemas.js';

export type Catalog = View<typeof catalog>;

export interface Publish {
  readonly gateway: string;
  readonly publication: View<typeof publication>;
}

/** The current settings of a gateway, or of the server on `host`. */
export interface NoteSettings {
  readonly gateway?: string;
  readonly host?: string;
  readonly commit?: string | undefined;
  readonly settings: readonly Setting[];
}

export interface RecordedPolicy {
  /** The digest of the policy whose changes were last recorded. */
  readonly recorded: string | undefined;
  /** Absent if there is nothing to compare. */
  readonly versions?: PolicyVersions;
}

export interface NotePolicy extends Pick<RecordedPolicy, 'recorded'> {
  readonly digest: string;
  readonly commit: string | null;
  readonly host: string;
  readonly difference: Difference | undefined;
}

export const catalogs = actor(
  'catalog',
  { threadIndex: 3 },
  {
    /** Omits removed gateways. Sorted by gateway ID, which is creation order. */
    list: read<void, readonly Catalog[]>(),
    publish: write<Publish, null>(),
    /** What the policy with this digest must be compared with. */
    recordedPolicy: read<string, RecordedPolicy>(),
    /** False if another policy has been recorded since `recordedPolicy`. */
    notePolicy: write<NotePolicy, boolean>(),
    noteSettings: write<NoteSettings, null>(),
    ...FINDING_CALLS,
  },
);
