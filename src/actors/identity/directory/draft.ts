/** A write batch's pending user changes, and the status transitions of a user. */
import type { Party } from '../../../audit-format/event.js';
import { refused } from '../../../runtime/problem.js';
import { isAdministrator } from '../../../writes/audit-event-kinds.js';
import type { OpenUnitOfWork } from '../../../writes/unit-of-work.js';
import type { DirectoryUser, RequiredDirectory, SignedOutUser } from './contract.js';
import { directoryProblems } from './problems.js';
import { type DirectoryState, requiredRecord, userIn, userRecord } from './state.js';

/** Of the stream `directory`. */
export class DirectoryDraft {
  private readonly users;
  private isRequired: boolean;

  constructor(
    state: DirectoryState,
    private readonly unit: OpenUnitOfWork,
  ) {
    this.users = unit.over(state.named);
    this.isRequired = state.isRequired;
  }

  /** As they are stored: one who is only not provisioned is active here. */
  get(name: string): DirectoryUser {
    return userIn(this.users, name);
  }

  /**
   * Ends everything that was issued to the user. Of somebody who is out already only this can
   * change: what a directory service said, an administrator can make their own word.
   */
  deprovision(name: string, by: Party, reason: string): DirectoryUser {
    const user = this.get(name);
    if (!user.active && (!isAdministrator(by) || isByAdministrator(user))) return user;
    const now = { ...user, ...(user.active ? this.ended(user) : {}), active: false };
    return this.put(now, 'user.deprovisioned', by, reason);
  }

  /** A directory service never lets in again whom an administrator has shut out. */
  reinstate(name: string, by: Party, reason: string): DirectoryUser {
    const user = this.get(name);
    if (isAdministrator(by) && this.isRequired && !user.isProvisioned) {
      throw refused(directoryProblems.user_not_in_directory);
    }
    if (user.active || (!isAdministrator(by) && isByAdministrator(user))) return user;
    return this.activate(user, by, reason);
  }

  /** Reinstates without the checks of `reinstate`. */
  activate(user: DirectoryUser, by: Party, reason: string): DirectoryUser {
    return this.put({ ...user, active: true }, 'user.reinstated', by, reason);
  }

  /** Ends everything that was issued to the user, who stays active if they were. */
  endCredentials(name: string): void {
    const user = this.get(name);
    if (user.active) this.store({ ...user, ...this.ended(user) });
  }

  /** Ends every session of somebody who may well stay active. */
  signOut(name: string, by: Party): SignedOutUser {
    const user = this.get(name);
    const signedOut = user.signedOut + 1;
    const data = { user: name, signedOut };
    const ref = this.unit.evidence.record({ kind: 'user.signed-out', by, data });
    this.store({ ...user, signedOut });
    return { signedOut, ref };
  }

  /** A directory service has the user from now on. Whether they are active is not changed. */
  provision(name: string): void {
    const user = this.get(name);
    if (user.isProvisioned) return;
    // For want of this they were out: what they had is not theirs again.
    const ended = this.isRequired && user.active ? this.ended(user) : {};
    this.store({ ...user, ...ended, isProvisioned: true });
  }

  /** No directory service has the user any more. */
  release(name: string): void {
    const user = this.get(name);
    if (user.isProvisioned) this.store({ ...user, isProvisioned: false });
  }

  /** Somebody has another name now; whoever was out under the old one stays so, by whom it was. */
  keepOut(name: string, before: DirectoryUser, by: Party, reason: string): void {
    const now = this.deprovision(name, by, reason);
    if (before.last !== undefined && !isByAdministrator(now)) {
      this.store({ ...now, last: before.last });
    }
  }

  /** Whether whoever is not provisioned is out. */
  require(isRequired: boolean, by: Party): RequiredDirectory {
    if (isRequired === this.isRequired) return { isRequired };
    const data = { required: isRequired };
    const ref = this.unit.evidence.record({ kind: 'directory.required-set', by, data });
    this.isRequired = isRequired;
    this.unit.append(requiredRecord(isRequired, this.unit.format));
    return { isRequired, ref };
  }

  private ended({ generation }: DirectoryUser): Pick<DirectoryUser, 'generation' | 'endedAtMs'> {
    return { generation: generation + 1, endedAtMs: this.unit.nowMs };
  }

  private put(
    user: DirectoryUser,
    kind: 'user.deprovisioned' | 'user.reinstated',
    by: Party,
    reason: string,
  ): DirectoryUser {
    const { evidence, nowMs } = this.unit;
    const data = { user: user.user, generation: user.generation, reason };
    const ref = evidence.record({ kind, by, data });
    const last = { by, reason: evidence.mask('reason', reason), atMs: nowMs, ref };
    return this.store({ ...user, last });
  }

  private store(user: DirectoryUser): DirectoryUser {
    this.users.set(user.user, user);
    this.unit.append(userRecord(user, this.unit.format));
    return user;
  }
}

/** Whether only an administrator can let the user in again. */
export function isByAdministrator({ last }: DirectoryUser): boolean {
  return last !== undefined && isAdministrator(last.by);
}
