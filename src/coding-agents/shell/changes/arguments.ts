/** Splits a command's arguments into options and operands, as `getopt` does. */
import type { Text } from '../../hooks/text.js';
import { withoutStart } from '../../targets/environment.js';

export class Arguments {
  readonly operands: Text[] = [];
  /** By option, its values. Each letter of `-rf` is an option of its own. */
  private readonly options = new Map<string, Text[]>();
  private readonly order: string[] = [];

  /** `valued` lists the options that take a value, separated by spaces. */
  constructor(args: readonly Text[], valued = '') {
    const takesValue = new Set(valued.split(' '));
    let pending: Text[] | undefined;
    let hasOptions = true;
    for (const arg of args) {
      if (pending !== undefined) {
        pending.push(arg);
        pending = undefined;
      } else if (!hasOptions || !/^-./.test(arg.value)) this.operands.push(arg);
      else if (arg.value === '--') hasOptions = false;
      else pending = this.addOptions(arg, takesValue);
    }
  }

  /** Whether one of the options, which spaces separate, is present. */
  has(names: string): boolean {
    return names.split(' ').some((name) => this.options.has(name));
  }

  /** Returns the last of the options that is present, which overrides the earlier ones. */
  lastOf(names: string): string | undefined {
    const wanted = names.split(' ');
    return this.order.findLast((name) => wanted.includes(name));
  }

  valuesOf(names: string): Text[] {
    return names.split(' ').flatMap((name) => this.options.get(name) ?? []);
  }

  /** Returns the values of the option that takes the next argument, if there is such an option. */
  private addOptions(arg: Text, takesValue: ReadonlySet<string>): Text[] | undefined {
    const { value } = arg;
    if (value.startsWith('--')) {
      const [name = ''] = value.split('=', 1);
      const values = this.options.getOrInsert(name, []);
      this.order.push(name);
      if (name === value) return takesValue.has(name) ? values : undefined;
      values.push(restOf(arg, name.length + 1));
      return undefined;
    }
    for (let at = 1; at < value.length; at += 1) {
      const name = `-${value[at]}`;
      const values = this.options.getOrInsert(name, []);
      this.order.push(name);
      if (!takesValue.has(name)) continue;
      if (at === value.length - 1) return values;
      values.push(restOf(arg, at + 1));
      break;
    }
    return undefined;
  }
}

/** Returns an argument without its first `length` characters. */
export function restOf({ value, computed, guesses }: Text, length: number): Text {
  return {
    value: value.slice(length),
    computed,
    guesses: guesses?.map((guess) => withoutStart(guess, length)),
  };
}

/** Returns a path as it is reached from a folder that an option names. */
export function inFolder(folder: Text, path: Text): Text {
  if (/^[/~]/.test(path.value)) return path;
  return { value: `${folder.value}/${path.value}`, computed: folder.computed || path.computed };
}
