/** Splits a command's arguments into options and operands, as `getopt` does. */
import type { Text } from '../../hooks/text.js';
import { withoutStart } from '../../targets/environment.js';

export class Arguments {
  readonly operands: Text[] = [];
  /** By option, its values. Each letter of `-rf` is an option of its own. */
  private readonly options = new Map<string, Text[]>();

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

  valuesOf(names: string): Text[] {
    return names.split(' ').flatMap((name) => this.options.get(name) ?? []);
  }

  /** Returns the values of the option that takes the next argument, if there is such an option. */
  private addOptions(arg: Text, takesValue: ReadonlySet<string>): Text[] | undefined {
    const { value } = arg;
    if (value.startsWith('--')) {
      const [name = ''] = value.split('=', 1);
      const values = this.options.getOrInsert(name, []);
      if (name === value) return takesValue.has(name) ? values : undefined;
      values.push(restOf(arg, name.length + 1));
      return undefined;
    }
    for (let at = 1; at < value.length; at += 1) {
      const name = `-${value[at]}`;
      const values = this.options.getOrInsert(name, []);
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
