/**
 * Who may do what in a company, by the manual's rules alone. It imports nothing from the product.
 * A laptop, key or command is named after its user, such as `bob-laptop-1`.
 */

export const USERS = ['bob', 'eve'];
export const DEFAULT_LIMIT_DOLLARS = 100;

/** `lost` was created after a backup that has been restored since. */
type Standing = 'valid' | 'revoked' | 'lost';

export interface Backup {
  /** The laptops, keys and commands that it contains. */
  readonly holds: ReadonlySet<string>;
  /** The earlier backups of the same history. */
  readonly ancestors: readonly string[];
  readonly keyNumber: number;
  readonly hasArchives: boolean;
  /** Whether records that followed it may have left the live log. */
  isBeforeArchives: boolean;
}

/** For each question, such as `bob-key-1 calls a model`, its result or a limit in dollars. */
export type Access = Map<string, boolean | number>;

export function userOf(name: string): string {
  return name.split('-')[0]!;
}

export class Model {
  readonly laptops = new Map<string, Standing>();
  readonly keys = new Map<string, Standing>();
  /** A command is `revoked` once its text is erased. */
  readonly commands = new Map<string, Standing>();
  /** Users and laptops. */
  readonly killed = new Set<string>();
  readonly deprovisioned = new Set<string>();
  readonly limits = new Map<string, number>();
  readonly backups = new Map<string, Backup>();
  /** The backups that today's data descends from, oldest first. */
  ancestors: readonly string[] = [];
  /** How often the signing key was rotated. */
  keyNumber = 0;
  hasSink = false;
  hasArchiveVolume = false;
  hasArchives = false;
  /** Whether archiving continues in the background. */
  isArchiving = false;
  isDiskFull = false;
  isOnPostgres = false;

  isActive(user: string): boolean {
    return !this.killed.has(user) && !this.deprovisioned.has(user);
  }

  isLaptopWorking(name: string): boolean {
    const isValid = this.laptops.get(name) === 'valid';
    return isValid && !this.killed.has(name) && this.isActive(userOf(name));
  }

  limitOf(user: string): number {
    return this.limits.get(user) ?? DEFAULT_LIMIT_DOLLARS;
  }

  /** Reinstating the user brings none of these back. */
  deprovision(user: string): void {
    this.deprovisioned.add(user);
    for (const credentials of [this.laptops, this.keys]) {
      for (const [name, standing] of credentials) {
        if (userOf(name) === user && standing === 'valid') credentials.set(name, 'revoked');
      }
    }
  }

  /** Also covers the commands that only a backup still has. */
  erase(user: string): void {
    for (const name of this.commands.keys()) {
      if (userOf(name) === user) this.commands.set(name, 'revoked');
    }
  }

  archive(continues: boolean): void {
    this.hasArchives = true;
    this.isArchiving ||= continues;
    for (const backup of this.backups.values()) backup.isBeforeArchives = true;
  }

  backUp(name: string): void {
    const { ancestors, keyNumber, hasArchives, isArchiving: isBeforeArchives } = this;
    const existing = [...this.laptops, ...this.keys, ...this.commands];
    const holds = new Set(existing.filter(([, is]) => is !== 'lost').map(([held]) => held));
    this.backups.set(name, { holds, ancestors, keyNumber, hasArchives, isBeforeArchives });
    this.ancestors = [...ancestors, name];
  }

  /** A restore loses what the backup lacks, and allows nothing that was forbidden before it. */
  restore(name: string): void {
    const { holds, ancestors, hasArchives } = this.backups.get(name)!;
    for (const credentials of [this.laptops, this.keys]) {
      for (const held of credentials.keys()) if (!holds.has(held)) credentials.set(held, 'lost');
    }
    // Nobody forbade a command that an earlier restore lost, so it may return.
    for (const [held, standing] of this.commands) {
      if (standing !== 'revoked') this.commands.set(held, holds.has(held) ? 'valid' : 'lost');
    }
    this.ancestors = [...ancestors, name];
    this.hasArchives = hasArchives;
  }

  /** Backups of the files cannot be restored into the database. */
  moveToPostgres(): void {
    this.isOnPostgres = true;
    this.hasArchiveVolume = true;
    this.backups.clear();
    this.ancestors = [];
  }

  access(): Access {
    const access: Access = new Map();
    for (const user of USERS) access.set(`the limit of ${user}`, this.limitOf(user));
    for (const user of USERS) {
      access.set(`the admin token of ${user} works`, this.isActive(user));
    }
    for (const name of this.laptops.keys()) {
      const isWorking = this.isLaptopWorking(name);
      access.set(`${name} authenticates`, isWorking);
      access.set(`${name} calls a model`, isWorking && this.limitOf(userOf(name)) > 0);
    }
    for (const [name, standing] of this.keys) {
      const user = userOf(name);
      const isWorking = standing === 'valid' && this.isActive(user);
      access.set(`${name} calls a model`, isWorking && this.limitOf(user) > 0);
    }
    for (const [name, standing] of this.commands) {
      access.set(`${name} can be read`, standing === 'valid');
    }
    return access;
  }
}
