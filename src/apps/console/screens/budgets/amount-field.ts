/** A field for an amount. It is text, because a browser's number field drops a decimal comma. */
import { ambiguityOf, readAmount } from '#runtime/text/amount.js';
import type { Budget } from '../../api/types.js';
import type { Field } from '../../components/action.js';
import { amountWords } from '../../text/amount-words.js';
import { inputAmount, period, type Unit } from '../../text/format.js';

interface AmountSpec extends Pick<Field, 'name' | 'label' | 'hint'> {
  /** In the budget's unit. */
  readonly initial?: number;
  readonly allows: 'any' | 'zero or more' | 'more than zero';
  /** Completes the amount in words to a sentence. */
  readonly sentence: (words: string, value: number) => string;
}

export function amountField(
  unit: Unit,
  { initial, allows, sentence, ...field }: AmountSpec,
): Field {
  return {
    ...field,
    ...(initial !== undefined && { initial: amountInput(initial, unit) }),
    check: (text) => {
      const read = readAmount(text, unit === 'microusd');
      if ('error' in read) return read;
      const { value } = read;
      const isAllowed = allows === 'any' || value > 0 || (value === 0 && allows === 'zero or more');
      if (!isAllowed) return { error: `The amount must be ${allows}.` };
      return { meaning: sentence(amountWords(value, unit), value) };
    },
  };
}

/** The value of an `amountField`, in the budget's unit. */
export function typedAmount(text: string | undefined, unit: Unit): number {
  const read = readAmount(text ?? '', unit === 'microusd');
  if ('error' in read) throw new Error(read.error);
  return read.value;
}

/** Appends the budget's period to an amount in words, as in `five dollars per month`. */
export function perPeriod(words: string, budget: Budget): string {
  return `${words} ${period(budget.period)}`;
}

/** The text that a user would type for an amount. */
export function amountInput(value: number, unit: Unit): string {
  const text = String(inputAmount(value, unit));
  return ambiguityOf(text) === undefined ? text : `${text}0`;
}
