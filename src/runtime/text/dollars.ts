/** Dollar amounts as users read them. They are stored in microdollars. */

export const MICROUSD_PER_DOLLAR = 1_000_000;
/** An amount below ten cents was probably meant as dollars, because it hardly pays for one call. */
const SUSPICIOUS_BELOW = 100_000;

/** Formats microdollars without rounding, such as `$50.00` or `$0.012345`. */
export function dollarsText(micro: number): string {
  const fraction = Math.abs(micro) % MICROUSD_PER_DOLLAR;
  const whole = ((Math.abs(micro) - fraction) / MICROUSD_PER_DOLLAR).toLocaleString('en-US');
  const digits = String(fraction).padStart(6, '0');
  return `${micro < 0 ? '-' : ''}$${whole}.${digits.replace(/0{1,4}$/, '')}`;
}

/** Formats microdollars with fixed decimals and no separators, so that they line up: `$1200.50`. */
export function fixedDollars(micro: number, decimals: number): string {
  return `$${(micro / MICROUSD_PER_DOLLAR).toFixed(decimals)}`;
}

/** Rounds to at most `decimalsMax` decimals, and shows at least cents: `$1,200.50`, `$0.075`. */
export function roundedDollars(micro: number, decimalsMax: number): string {
  const step = MICROUSD_PER_DOLLAR / 10 ** decimalsMax;
  return dollarsText(Math.sign(micro) * Math.round(Math.abs(micro) / step) * step);
}

/** An amount for a sentence, such as `$50.00` or `1,200 tokens`. Dollars are rounded to cents. */
export function roundedText(amount: number, unit: string): string {
  if (unit !== 'microusd') return `${amount.toLocaleString('en-US')} ${unit}`;
  return roundedDollars(amount, 2);
}

/** A warning for a bare number of microdollars that was probably meant as dollars. */
export function unitWarning(micro: number): string | undefined {
  if (micro === 0 || Math.abs(micro) >= SUSPICIOUS_BELOW) return undefined;
  // Without the quotes, a shell would turn $80 into 0.
  return `${micro} is read as microusd, or ${dollarsText(micro)}; for dollars, write '$${micro}'`;
}
