/**
 * Describes the causes of a kill, and what a lift has left. `halo` and the console both use this
 * file, so it imports nothing.
 */

export interface ListedCause {
  readonly type: string;
  readonly reason: string;
  readonly by: string;
  readonly at: string;
  readonly expiresAt?: string | undefined;
}

export type ListedEntry = Omit<ListedCause, 'type'> & {
  readonly causes?: readonly ListedCause[] | undefined;
};

/** An entry without `causes` is an administrator's kill. */
export function causesIn(entry: ListedEntry): readonly ListedCause[] {
  const { reason, by, at, expiresAt } = entry;
  return entry.causes ?? [{ type: 'administrator', reason, by, at, expiresAt }];
}

export function administratorsKill(entry: ListedEntry): ListedCause | undefined {
  return causesIn(entry).find(({ type }) => type === 'administrator');
}

export function isDeactivated(causes: readonly ListedCause[] = []): boolean {
  return causes.some(({ type }) => type === 'deactivation');
}

/**
 * The `cause` to send with a lift of this entry. It is needed only if another cause must remain: a
 * replica that does not know of causes then rejects the lift, instead of ending them all.
 */
export function causeToLift(entry: ListedEntry | undefined): 'administrator' | undefined {
  const hasBoth = entry && isDeactivated(entry.causes) && administratorsKill(entry);
  return hasBoth ? 'administrator' : undefined;
}

export function describedCause({ type, reason, by }: ListedCause): string {
  return type === 'deactivation' ? `${reason} (${by})` : `Killed by ${by}: ${reason}`;
}
