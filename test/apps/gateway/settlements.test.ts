/** How a stream's charge is divided among its holds. */
import * as fc from 'fast-check';
import t from 'tap';
import type { Grant } from '#apps/gateway/admission/admission.js';
import { NO_CHARGE } from '#apps/gateway/models/cost/charge.js';
import { settlementsOf } from '#apps/gateway/models/cost/spending.js';

const holdOf = (amount: number, at: number) => ({
  id: `hold-${at}`,
  allowed: true,
  isAway: false,
  items: ['rate', 'daily'].map((budget) => ({ budget, subject: 'ann', unit: 'tokens', amount })),
});

/** The amount that each hold is settled with, by budget. */
function shares(held: readonly number[], tokens: number) {
  const [hold, ...further] = held.map(holdOf);
  const budgets = [{ name: 'rate', rolling: true }, { name: 'daily' }];
  const grant = { hold, budgets } as unknown as Grant;
  const all = settlementsOf(grant, { ...NO_CHARGE, tokens }, further);
  const [rate = [], daily = []] = [0, 1].map((at) => all.map(({ usage }) => usage[at]!.amount));
  return { rate, daily };
}

t.test('further holds keep what they covered, but only in a rolling period', async (t) => {
  t.strictSame(shares([10, 4, 4], 16), { rate: [10, 4, 2], daily: [16, 0, 0] });
  t.strictSame(shares([10, 4, 4], 7).rate, [7, 0, 0]);
  t.strictSame(shares([10, 4, 4], 25).rate, [17, 4, 4]);
});

t.test(
  'the shares add up to the charge, and exceed the holds only as far as it does',
  async (t) => {
    const sum = (amounts: readonly number[]): number => amounts.reduce((all, one) => all + one);
    const drawn = fc.property(
      fc.array(fc.nat(50), { minLength: 1 }),
      fc.nat(300),
      (held, tokens) => {
        const { rate, daily } = shares(held, tokens);
        const beyond = sum(rate.map((amount, at) => Math.max(0, amount - held[at]!)));
        return (
          sum(rate) === tokens &&
          sum(daily) === tokens &&
          beyond === Math.max(0, tokens - sum(held))
        );
      },
    );
    await t.resolves(fc.assert(drawn));
  },
);
