/**
 * How validation asks the code that builds requests about a rule's literals. That code is in a
 * higher layer, so the caller of `checkPolicy` supplies it.
 */
import type { PolicyJson } from '@cedar-policy/cedar-wasm/nodejs';
import type { EntityUid } from '../entity-uid.js';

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

/** A warning has the spelling that works. It is undefined for a sound literal. */
export interface RequestSpelling {
  /** `isGroup`: the entity is on the right of an `in`. */
  entityWarning(uid: EntityUid, isGroup: boolean, use: LiteralUse): string | undefined;
  contextWarning(literal: ContextLiteral, use: LiteralUse): string | undefined;
  /** A sentence to add to a warning about a host, if other requests can also reach the host. */
  hostAdvice(host: string, use: LiteralUse): string | undefined;
}
