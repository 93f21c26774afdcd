/**
 * Tracks the variables of a PowerShell script during static analysis. Nothing is run: the reader
 * walks the script once and records here what each variable may hold at that point.
 *
 * A variable holds a list of values, which are the items of a PowerShell array: one for a scalar,
 * and none for `$null`. A value is `known` text, `unknown` if only a run would tell, or `either` if
 * it is one of several alternatives, as after an `if`.
 */
import type { Workspace } from '../../hooks/files.js';
import { known, unknown } from '../variables.js';
import { environmentVariable } from '../windows.js';
import { applied } from './operators.js';
import { either, type Value } from './values.js';

// These limits bound the cost of `$a += $a` and of branches. Further variables, except predefined
// ones, and larger values are unknown.
const VARIABLES_MAX = 128;
const ITEMS_MAX = 128;
const VALUE_LENGTH_MAX = 4_096;
const READ_ONLY = /^(?:home|null|true|false|pid)$/;
const AUTOMATIC = /^(?:[?^$_]|ps\w+|is(?:windows|linux|macos)|lastexitcode|error|host|matches)$/;
/** Matches an assignment such as `$a =`, `${a} +=` or `$script:a++`: its name and operator. */
const ASSIGNMENT =
  /\$\{?(?:(?:global|script|local|private):)?([\w:]+)\}?(\s*(?:[-+*/%]|\?\?)?=|\+\+|--)/g;

export class Variables {
  /** By lowercase name. Never changed in place, so a branch keeps the earlier state for free. */
  private assigned: ReadonlyMap<string, readonly Value[]> = new Map();

  constructor(private readonly workspace: Workspace) {}

  get(name: string): readonly Value[] {
    return this.assigned.get(name === 'psitem' ? '_' : name) ?? this.initialValue(name);
  }

  /** Whether the name can only be PowerShell's own variable, and not that of a calling shell. */
  isOwn(name: string): boolean {
    return (
      this.isPredefined(name) ||
      this.assigned.has(name) ||
      name.includes(':') ||
      AUTOMATIC.test(name)
    );
  }

  set(name: string, values: readonly Value[]): void {
    // After `$home = 'dist'` fails, the script continues with the real home directory.
    if (READ_ONLY.test(name)) return;
    // The few predefined variables are always tracked, or they would keep their initial values.
    const isFull = this.assigned.size >= VARIABLES_MAX;
    if (isFull && !this.assigned.has(name) && !this.isPredefined(name)) return;
    const isLarge =
      values.length > ITEMS_MAX || values.some(({ value }) => value.length > VALUE_LENGTH_MAX);
    this.assigned = new Map(this.assigned).set(name, isLarge ? [unknown(`$${name}`)] : values);
  }

  forget(name: string): void {
    this.set(name, [unknown(`$${name}`)]);
  }

  /**
   * Prepares for a loop, whose body is read only once. Each variable that `source` may assign gets
   * an unknown part, which stands for what earlier iterations have done to it.
   */
  forgetAssigned(source: string): void {
    for (const [, name = '', operator = ''] of source.toLowerCase().matchAll(ASSIGNMENT)) {
      const later = unknown(`$${name}`);
      if (this.assigned.has(name)) {
        const isAppended = operator.endsWith('+=');
        const replaced = [either([...this.get(name), later], `$${name}`)];
        this.set(name, isAppended ? applied('+', this.get(name), [later]) : replaced);
      } else if (this.isPredefined(name)) {
        this.set(name, [either([...this.initialValue(name), later], `$${name}`)]);
      }
    }
  }

  /**
   * Runs `work` for code that may not run. Afterward, the earlier and later values are possible.
   */
  branch(work: () => void): void {
    const before = this.assigned;
    work();
    for (const [name, values] of this.assigned) {
      const earlier = before.get(name) ?? this.initialValue(name);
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

  /** Whether the variable has a known value before the script assigns it, as `$pwd` has. */
  private isPredefined(name: string): boolean {
    return this.initialValue(name).every(({ computed }) => !computed);
  }

  /** Returns the value that a variable has before the script assigns it. */
  private initialValue(name: string): Value[] {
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
