/** How `halo audit redo` reapplies an audit event that a restore lost. */

export interface RedoCall {
  readonly method: 'post' | 'put' | 'delete';
  readonly path: string;
  readonly body: Readonly<Record<string, unknown>>;
}

export interface Redo {
  /** Identifies what was changed, so that a later event replaces an earlier one. */
  readonly target: string;
  /** Empty if the event cancels the earlier ones and needs no change itself. */
  readonly what: string;
  /** Absent if only the target's owner can repair it. */
  readonly call?: RedoCall;
  /** What the owner must do. */
  readonly advice?: string;
}

export interface LostEvent {
  readonly data: Readonly<Record<string, unknown>>;
  /** A field of `data`; empty unless it is text. */
  readonly text: (field: string) => string;
  /** Whether the server made the change automatically. */
  readonly isByServer: boolean;
  readonly nowMs: number;
}

/** Returns undefined to ignore the event. */
export type RedoEvent = (event: LostEvent) => Redo | undefined;

/** The reason for events that only grant access, which is safe to lose. */
export const ONLY_GRANTS = 'Losing it removes access, which can be granted again.';
/** The reason for events that report something. */
export const CHANGES_NOTHING = 'It changes no stored state.';

export function apiPath(...segments: readonly string[]): string {
  return `/api/v1/${segments.map(encodeURIComponent).join('/')}`;
}

/** Repeats `POST /api/v1/COLLECTION/ID/VERB` with the event's reason. `field` holds the ID. */
export function postWithReason(collection: string, field: string, verb: string): RedoEvent {
  return ({ text }) => {
    const id = text(field);
    const path = apiPath(collection, id, verb);
    const body = { reason: text('reason') };
    return { target: id, what: `${verb} ${id}`, call: { method: 'post', path, body } };
  };
}
