/**
 * Tracks the variables of a PowerShell script during static analysis. Nothing is run: the reader
 * walks the script once and records here what each variable may hold at that point.
 *
 * A variable holds a list of values, which are the items of a PowerShell array: one for a scalar,
 * and none for `$null`. A value is `known` text, `unknown` if only a run would tell, or `either` if
 * it is one of several alternatives, as after an `if`.
 */
import { UnusableCall } from '../../hooks/actions.js';
import type { Workspace } from '../../hooks/files.js';
import { known, requireSmallValue, unknown } from '../variables.js';
import { environmentVariable } from '../windows.js';
import { applied } from './operators.js';
import { either, type Value } from './values.js';

/** The most items of an array, which bounds the cost of `$a = $a, $a`. */
export const ITEMS_MAX = 10_000;
const READ_ONLY = /^(?:home|null|true|false|pid)$/;
const AUTOMATIC = /^(?:[?^$_]|ps\w+|is(?:windows|linux|macos)|lastexitcode|error|host|matches)$/;
/** Matches an assignment such as `$a =`, `${a} +=` or `$script:a++`: its name and operator. */
const ASSIGNMENT =
  /\$\{?(?:(?:global|script|local|private):)?([\w:]+)\}?(\s*(?:[-+*/%]|\?\?)?=|\+\+|--)/g;

export class Variables {
  /** By lowercase name. */
  private readonly assigned = new Map<string, readonly Value[]>();
  /** For each open branch, the values that the variables which it has changed had before it. */
  private readonly branches: Map<string, readonly Value[]>[] = [];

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
    if (values.length > ITEMS_MAX) {
      throw new UnusableCall(`an array has more than ${ITEMS_MAX} items: use a file`);
    }
    for (const value of values) requireSmallValue(value);
    this.noteChange(name, this.get(name));
    this.assigned.set(name, values);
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
    const changed = new Map<string, readonly Value[]>();
    this.branches.push(changed);
    work();
    this.branches.pop();
    for (const [name, earlier] of changed) {
      const values = this.get(name);
      this.noteChange(name, earlier);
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

  private noteChange(name: string, earlier: readonly Value[]): void {
    const changed = this.branches.at(-1);
    if (changed?.has(name) === false) changed.set(name, earlier);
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
