/**
 * One thread's copy of the stream settings from the accepted policy directory. The decision thread
 * shares them when a policy becomes active; the supervisor sends them to every thread, including
 * after a restart.
 */
import type { SettingsByFile, SettingsFile } from '../policy/files/settings-file.js';

/** What is shared: all settings of one accepted directory. */
export interface SharedSettings {
  readonly digest: string;
  readonly files: SettingsByFile;
}

/** Read anew for each use: they may have changed since the last one. */
export class AcceptedSettings {
  private shared: SharedSettings | undefined;
  private readonly listeners: Array<() => void> = [];

  /** `isExpected`: there is a policy directory, of which this thread will be told. */
  constructor(private readonly isExpected = false) {}

  /** Whether nobody can know yet what holds: `of` would answer as without a directory. */
  get isAwaited(): boolean {
    return this.isExpected && this.shared === undefined;
  }

  /** Of the directory; undefined while none was accepted. */
  get digest(): string | undefined {
    return this.shared?.digest;
  }

  of<Settings>({ name, absent }: SettingsFile<Settings>): Settings {
    return (this.shared?.files[name] as Settings | undefined) ?? absent;
  }

  accept(shared: SharedSettings): void {
    this.shared = shared;
    for (const listener of this.listeners) listener();
  }

  /** For whatever caches a result that depends on the settings. */
  onChange(listener: () => void): void {
    this.listeners.push(listener);
  }
}
