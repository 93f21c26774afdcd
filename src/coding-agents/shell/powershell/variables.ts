/** The variables of a PowerShell script, as far as its control flow lets us know them. */
import type { Workspace } from '../../hooks/files.js';
import { known, unknown } from '../variables.js';
import { environmentVariable } from '../windows.js';
import { either, type Value } from './values.js';

/** Variables beyond these limits are unknown, which bounds the cost of `$a += $a` and branches. */
const VARIABLES_MAX = 128;
const ITEMS_MAX = 128;
const VALUE_LENGTH_MAX = 4_096;
const READ_ONLY = /^(?:home|null|true|false|pid)$/;
const AUTOMATIC = /^(?:[?^$_]|ps\w+|is(?:windows|linux|macos)|lastexitcode|error|host|matches)$/;

export class Variables {
  /** Never changed in place, so that a branch can keep the earlier state without a copy. */
  private all: ReadonlyMap<string, readonly Value[]> = new Map();

  constructor(private readonly workspace: Workspace) {}

  get(name: string): readonly Value[] {
    return this.all.get(name === 'psitem' ? '_' : name) ?? this.given(name);
  }

  /** Whether the name can only be PowerShell's own variable, and not that of a calling shell. */
  isOwn(name: string): boolean {
    const isGiven = this.given(name).every(({ computed }) => !computed);
    return isGiven || this.all.has(name) || name.includes(':') || AUTOMATIC.test(name);
  }

  set(name: string, values: readonly Value[]): void {
    // After `$home = 'dist'` fails, the script continues with the real home directory.
    if (READ_ONLY.test(name) || (this.all.size >= VARIABLES_MAX && !this.all.has(name))) return;
    const isLarge =
      values.length > ITEMS_MAX || values.some(({ value }) => value.length > VALUE_LENGTH_MAX);
    this.all = new Map(this.all).set(name, isLarge ? [unknown(`$${name}`)] : values);
  }

  forget(name: string): void {
    this.set(name, [unknown(`$${name}`)]);
  }

  /** Makes every variable that `source` may assign unknown, for code that runs repeatedly. */
  forgetAssigned(source: string): void {
    for (const [, written = ''] of source.matchAll(/\$([\w:]+)\s*=/g)) {
      const name = written.toLowerCase();
      if (this.all.has(name)) this.forget(name);
    }
  }

  /**
   * Runs `work` for code that may not run. Afterward, the earlier and later values are possible.
   */
  branch(work: () => void): void {
    const before = this.all;
    work();
    for (const [name, values] of this.all) {
      const earlier = before.get(name) ?? this.given(name);
      // An array that only grew, such as one of arguments, keeps its order.
      const hasGrown = earlier.length > 0 && earlier.every((one, at) => one === values[at]);
      if (!hasGrown) this.set(name, [either([...earlier, ...values], `$${name}`)]);
    }
  }

  /** Runs `work` with a variable such as `$_`, which has its earlier value again afterward. */
  with(name: string, values: readonly Value[], work: () => void): void {
    const earlier = this.get(name);
    this.set(name, [either(values, `$${name}`)]);
    work();
    this.set(name, earlier);
  }

  /** Returns the value that a variable has before the script assigns it. */
  private given(name: string): Value[] {
    const { home } = this.workspace;
    if (name.startsWith('env:')) return [environmentVariable(name.slice(4), this.workspace)];
    switch (name) {
      case 'null':
        return [];
      case 'true':
      case 'false':
        return [known(name)];
      case 'home':
        return [known(home)];
      case 'pwd':
        return [known('.')];
      case 'profile':
        return [known(`${home}/Documents/PowerShell/Microsoft.PowerShell_profile.ps1`)];
      default:
        return [unknown(`$${name}`, name === 'pid' ? ['$pid'] : undefined)];
    }
  }
}
