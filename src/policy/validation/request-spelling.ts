/**
 * The interface through which validation checks a rule's literals against the requests that hooks
 * really send. The code that builds those requests is in a higher layer (`coding-agents/literals`),
 * so the caller of `checkPolicy` supplies it.
 */
import type { PolicyJson } from '@cedar-policy/cedar-wasm/nodejs';
import type { EntityUid } from '../entity-uid.js';
import type { PolicyFile } from './issue.js';

/** The rule in which a literal stands. */
export interface LiteralUse {
  readonly rule: PolicyJson;
  /** The IDs of the rule's actions whose requests have the literal's entity type or field. */
  readonly actions: readonly string[];
  /** Whether the schema declares an action with this ID. */
  readonly declares: (action: string) => boolean;
}

export interface ContextLiteral {
  readonly field: string;
  /** The texts before, between and after the wildcards of a `like`, or else the whole string. */
  readonly parts: readonly string[];
  readonly isPattern: boolean;
}

/** Each method returns a warning with the spelling that works, or undefined for a sound literal. */
export interface RequestSpelling {
  /** `isGroup`: the entity is on the right of an `in`. */
  entityWarning(uid: EntityUid, isGroup: boolean, use: LiteralUse): string | undefined;
  contextWarning(literal: ContextLiteral, use: LiteralUse): string | undefined;
  /** Whether the file's literals are known to get no `contextWarning`, which is slow. */
  skipsContextWarnings?(file: PolicyFile): boolean;
  /** Whether the entity's or the literal's warning is certain, and not a guess. */
  neverHasEntity(uid: EntityUid, use: LiteralUse): boolean;
  neverHasLiteral(literal: ContextLiteral, use: LiteralUse): boolean;
  /** A sentence to add to a warning about a host, if other requests can also reach the host. */
  hostAdvice(host: string, use: LiteralUse): string | undefined;
}
