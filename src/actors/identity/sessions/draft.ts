/** A write batch's pending session changes, layered over the view. */

import type { Random } from '../../../runtime/random.js';
import { Slots } from '../../../writes/slots.js';
import type { OpenUnitOfWork } from '../../../writes/unit-of-work.js';
import { BindingsDraft } from '../bindings/draft.js';
import type { DirectoryUser } from '../directory/contract.js';
import { userIn } from '../directory/state.js';
import { isOver, type Session, type SessionsState, sessionRecord } from './state.js';

/**
 * A session that is over keeps its slot for so long: the receipt of a deprovisioning counts it, and
 * a sign-out that comes late finds it.
 */
export const KEPT_MS = 24 * 3600 * 1000;

/** Methods that look something up prefer what the same batch has changed. */
export class SessionsDraft {
  private readonly changed = new Map<string, Session>();
  private readonly slots: Slots;
  readonly bindings: BindingsDraft;
  /** Names to take out of `SessionsState.unseeded` after the commit. */
  readonly seeded = new Set<string>();

  constructor(
    readonly state: SessionsState,
    readonly unit: OpenUnitOfWork,
    readonly random: Random,
  ) {
    this.bindings = new BindingsDraft(state.bindings, unit);
    this.slots = new Slots(state.byAge.values(), (slot) => this.isFree(slot), state.nextSlot);
  }

  get nowMs(): number {
    return this.unit.nowMs;
  }

  directoryUser(user: string): DirectoryUser {
    return userIn(this.state.directory, user);
  }

  /** Those that are in force, but for want of use, of the ones that `known` and this batch made. */
  inForce(known: readonly Session[], isMeant: (session: Session) => boolean): readonly Session[] {
    const made = [...this.changed.values()].filter(({ id }) => !this.state.byId.has(id));
    return [...known.map((session) => this.changed.get(session.id) ?? session), ...made].filter(
      (session) => isMeant(session) && !isOver(this.state, session, this.nowMs),
    );
  }

  /** Of a session that has been over for long, or a new one. */
  takeSlot(): number {
    return this.slots.take();
  }

  private isFree(slot: number): boolean {
    const session = this.state.bySlot[slot];
    if (session === undefined) return false;
    const { endedAtMs = Number.POSITIVE_INFINITY, expiresAtMs } = session;
    return Math.min(endedAtMs, expiresAtMs) + KEPT_MS < this.nowMs;
  }

  put(session: Session): void {
    this.changed.set(session.id, session);
    this.unit.append(sessionRecord(session, this.unit.format));
  }
}
