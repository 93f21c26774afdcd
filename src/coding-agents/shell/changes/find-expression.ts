/** Reads the expression of `find`, to tell under which tests each of its actions runs. */
import type { Text } from '../../hooks/text.js';

/** A test or an action. The arguments of `-exec` are its command. */
export interface Term {
  readonly name: string;
  readonly args: readonly Text[];
  readonly isNegated: boolean;
}

/** Each alternative lists terms that are evaluated in order, for as long as they hold. */
type Alternatives = Term[][];

/** The most alternatives that are kept, because each pair of parentheses can double them. */
const ALTERNATIVES_MAX = 64;
const NESTING_MAX = 32;
const RUNS = /^-(?:exec|ok)(?:dir)?$/;
const VALUED = new RegExp(
  '^-(?:i?(?:l?name|path|regex|wholename)|[acmB](?:time|min)|[ac]?newer\\w*|x?type|size|perm|' +
    '(?:max|min)depth|user|group|[ug]id|links|inum|samefile|regextype|fstype|printf|fprint0?)$',
);

export function alternativesOf(args: readonly Text[]): Alternatives {
  const start = args.findIndex(({ value }) => /^(?:-[a-z]{2,}|[(!]$)/.test(value));
  return new Parser(start < 0 ? [] : args.slice(start)).disjunction(false, 0);
}

class Parser {
  private at = 0;

  constructor(private readonly words: readonly Text[]) {}

  /** A negation is moved to the single terms, which swaps "and" and "or". */
  disjunction(isNegated: boolean, depth: number): Alternatives {
    let all = this.conjunction(isNegated, depth);
    while (this.take('-o', '-or', ',')) {
      all = (isNegated ? both : either)(all, this.conjunction(isNegated, depth));
    }
    return all;
  }

  private conjunction(isNegated: boolean, depth: number): Alternatives {
    let all: Alternatives = isNegated ? [] : [[]];
    while (!['-o', '-or', ',', ')'].includes(this.words[this.at]?.value ?? ')')) {
      if (this.take('-a', '-and')) continue;
      all = (isNegated ? either : both)(all, this.operand(isNegated, depth));
    }
    return all;
  }

  private operand(isInNegation: boolean, depth: number): Alternatives {
    let isNegated = isInNegation;
    while (this.take('!', '-not')) isNegated = !isNegated;
    if (depth < NESTING_MAX && this.take('(')) {
      const inner = this.disjunction(isNegated, depth + 1);
      this.take(')');
      return inner;
    }
    const name = this.words[this.at]?.value ?? '';
    const start = this.at + 1;
    this.at = VALUED.test(name) ? start + 1 : start;
    if (RUNS.test(name)) {
      while (!/^[;+]$/.test(this.words[this.at]?.value ?? ';')) this.at += 1;
    }
    const args = this.words.slice(start, this.at);
    if (RUNS.test(name)) this.at += 1;
    return [[{ name: RUNS.test(name) ? '-exec' : name, args, isNegated }]];
  }

  private take(...values: string[]): boolean {
    const isNext = values.includes(this.words[this.at]?.value ?? '');
    if (isNext) this.at += 1;
    return isNext;
  }
}

function either(one: Alternatives, other: Alternatives): Alternatives {
  return [...one, ...other].slice(0, ALTERNATIVES_MAX);
}

function both(one: Alternatives, other: Alternatives): Alternatives {
  const pairs = one.values().flatMap((first) => other.map((second) => [...first, ...second]));
  return pairs.take(ALTERNATIVES_MAX).toArray();
}
