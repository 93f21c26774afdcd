/** Dollar amounts as users read them. They are stored in microdollars. */

const MICRO = 1_000_000;
const CENT = 10_000;
/** Ten cents. A smaller limit hardly pays for one call. */
const SUSPICIOUS_BELOW = 100_000;

/** Formats microdollars without rounding, such as `$50.00` or `$0.012345`. */
export function dollarsText(micro: number): string {
  const fraction = Math.abs(micro) % MICRO;
  const whole = ((Math.abs(micro) - fraction) / MICRO).toLocaleString('en-US');
  const digits = String(fraction).padStart(6, '0');
  return `${micro < 0 ? '-' : ''}$${whole}.${digits.replace(/0{1,4}$/, '')}`;
}

/** An amount for a sentence, such as `$50.00` or `1,200 tokens`. Dollars are rounded to cents. */
export function roundedText(amount: number, unit: string): string {
  if (unit !== 'microusd') return `${amount.toLocaleString('en-US')} ${unit}`;
  return dollarsText(Math.round(amount / CENT) * CENT);
}

/** A warning for a bare number of microdollars that was probably meant as dollars. */
export function unitWarning(micro: number): string | undefined {
  if (micro === 0 || Math.abs(micro) >= SUSPICIOUS_BELOW) return undefined;
  // Without the quotes, a shell would turn $80 into 0.
  return `${micro} is read as microusd, or ${dollarsText(micro)}; for dollars, write '$${micro}'`;
}
