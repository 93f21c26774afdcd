/** The sentences of a preview, and how much attention each needs. */

/** A `denial` stops calls that work today. A `warning` is probably a mistake in the change. */
export type Severity = 'denial' | 'warning';

export type Consequence = string | { readonly severity: Severity; readonly text: string };

export function marked(severity: Severity, sentences: readonly string[]): Consequence[] {
  return sentences.map((text) => ({ severity, text }));
}

export function textOf(consequence: Consequence): string {
  return typeof consequence === 'string' ? consequence : consequence.text;
}

/** A preview's fields. `consequences` has every sentence, which older clients rely on. */
export function previewFields(
  all: readonly Consequence[],
): Record<'consequences' | 'denials' | 'warnings', string[]> {
  const of = (severity: Severity): string[] =>
    all.filter((one) => typeof one !== 'string' && one.severity === severity).map(textOf);
  return { consequences: all.map(textOf), denials: of('denial'), warnings: of('warning') };
}
