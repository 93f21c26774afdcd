/**
 * The text that a gateway puts in place of a secret. A model that copied it into a file would
 * overwrite the real secret, so the hook's *guard* denies every tool call that contains it.
 *
 * A placeholder has the *tag* of its installation, so that text which quotes another one, such as
 * this project's manual, passes the guard. The hook derives the tag from its server's URL, and so
 * needs neither state nor a connection. The agent's token carries the same tag to the gateway.
 */

import { hash } from 'node:crypto';
import { unverifiedClaim } from '../token-claims.js';

const TAG_LENGTH = 8;
export const GUARD_TAG = new RegExp(`^[0-9a-f]{${TAG_LENGTH}}$`);
/** The marker is one word, so that no quoting or escaping in a command changes it. */
const MARKER_PREFIX = 'halos_hidden_';
const ANY_MARKER = new RegExp(MARKER_PREFIX, 'i');

/**
 * The first version of the guard denies only placeholders. This one also has the server ask before
 * a file is replaced that the policy knows by its name as a file of secrets. It is declared only if
 * the session's own settings run the hook. A sign-in's hook cannot read files, so it stays here.
 */
export const NAME_GUARD_VERSION = 2;

/** The latest version, in which the hook finds a file's secrets by the file's content. */
export const GUARD_VERSION = 3;

/**
 * The parameters with which `halod` requests its guard. Both the hook and the server enforce a
 * guard, and a server that does not know `guard_version_max` would sign any `guard_version`.
 */
export const GUARD_VERSION_PARAMETERS = {
  guard_version: `${NAME_GUARD_VERSION}`,
  guard_version_max: `${GUARD_VERSION}`,
} as const;

/** Stands for all sessions of a client that does not name its session to the gateway. */
export const UNNAMED_SESSION = 'unnamed';

export function guardTagOf(serverUrl: string): string {
  return hash('sha256', serverUrl, 'hex').slice(0, TAG_LENGTH);
}

/** The tag in an agent token whose hook has the guard. It does not verify the token. */
export function guardTagIn(token: string): string | undefined {
  const tag = unverifiedClaim(token, 'guard');
  return typeof tag === 'string' && GUARD_TAG.test(tag) ? tag : undefined;
}

/** Whether an agent token declares the whole guard. It does not verify the token. */
export function hasWholeGuard(token: string): boolean {
  return Number(unverifiedClaim(token, 'guardVersion')) >= NAME_GUARD_VERSION;
}

/** Whether an agent token declares a guard of files by content. It does not verify the token. */
export function guardsByContent(token: string): boolean {
  return Number(unverifiedClaim(token, 'guardVersion')) >= GUARD_VERSION;
}

/** The word that every placeholder with this tag contains. */
export function markerOf(tag: string): string {
  return MARKER_PREFIX + tag;
}

/**
 * Returns the full placeholder. It explains itself to the model, because a client can reject an
 * edit of its line before any hook runs. `id` tells secrets apart, and is all that depends on one.
 */
export function placeholderOf(id: string, tag: string): string {
  return (
    `[${markerOf(tag)}_${id}: Halos hides this secret from you. Equal secrets have equal IDs. ` +
    'The original is intact. Do not copy this text or rewrite its line]'
  );
}

export function shortPlaceholderOf(id: string, tag: string): string {
  return `[${markerOf(tag)}_${id}]`;
}

/** A quick test that needs no tag. */
export function mayHavePlaceholder(text: string): boolean {
  return ANY_MARKER.test(text);
}

export function hasPlaceholder(text: string, tag: string): boolean {
  return text.toLowerCase().includes(markerOf(tag));
}
