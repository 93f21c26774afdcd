/**
 * One thread's copy of the actors' settings from the accepted policy directory. The decision thread
 * shares them when a policy becomes active; the supervisor sends them to every thread, including
 * after a restart.
 */
import type { SettingsByFile, SettingsFile } from '#policy/files/settings-file.js';

export interface SharedSettings {
  readonly digest: string;
  readonly files: SettingsByFile;
  readonly timeZone?: string | undefined;
}

/** Settings can change at any time, so read them for each use. */
export class AcceptedSettings {
  private shared: SharedSettings | undefined;
  private readonly listeners: Array<() => void> = [];
  /** The digest of the last policy that every thread of the process has acknowledged. */
  digestInAllThreads: string | undefined;

  /** `isExpected`: the server has a policy directory, so settings will arrive. */
  constructor(private readonly isExpected = false) {}

  /** True until the expected settings arrive. Until then, `of` returns the defaults. */
  get isAwaited(): boolean {
    return this.isExpected && this.shared === undefined;
  }

  /** The policy directory's digest; undefined until one is accepted. */
  get digest(): string | undefined {
    return this.shared?.digest;
  }

  /** The `zone` of `halos.yaml`. */
  get timeZone(): string {
    return this.shared?.timeZone ?? 'UTC';
  }

  of<Settings>({ name, absent }: SettingsFile<Settings>): Settings {
    return (this.shared?.files[name] as Settings | undefined) ?? absent;
  }

  accept(shared: SharedSettings): void {
    this.shared = shared;
    for (const listener of this.listeners) listener();
  }

  /** For invalidating caches that depend on the settings. */
  onChange(listener: () => void): void {
    this.listeners.push(listener);
  }
}
