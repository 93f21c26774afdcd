/**
 * What a module declares in its `module.ts`. Every thread loads these declarations, so they import
 * neither the actor, the routes nor the commands. See docs/internals/adding-an-actor.md.
 */
import type { SettingsFile } from '#policy/files/settings-file.js';
import type { ActorContract, KindsOf } from '#runtime/actors/contract.js';
import type { AuditEventKindName, AuditEventTable } from './audit-event-kinds.js';

/**
 * The names under which a module stores data: a stream's name, or the name of a row up to its first
 * slash. An import into PostgreSQL copies all of it, so the data must not refer to a replica or a
 * lease of the old storage.
 */
export interface StoredNames {
  readonly journal?: readonly string[];
  readonly documents?: readonly string[];
  readonly kv?: readonly string[];
  readonly counters?: readonly string[];
  /** Further documents, whose `epoch` field an import replaces with the database's. */
  readonly documentsWithEpoch?: readonly string[];
}

/** The kinds of audit event that a write records, or why it records none. */
export type WriteAudit = readonly AuditEventKindName[] | string;

export interface Module<Contract extends ActorContract = ActorContract> {
  readonly contract: Contract;
  /** Its files in the policy directory. */
  readonly settings: readonly SettingsFile<unknown>[];
  readonly stored: StoredNames;
  readonly auditEvents: AuditEventTable;
  readonly writes: Readonly<Record<KindsOf<Contract, 'write'>, WriteAudit>>;
}

/** Infers the contract, so that a write without an entry in `writes` is a compile error. */
export function defineModule<Contract extends ActorContract>(
  module: Module<Contract>,
): Module<Contract> {
  return module;
}
