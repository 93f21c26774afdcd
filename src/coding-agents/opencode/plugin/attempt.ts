/** Returns the result of `work`, or undefined if it throws. */
export function attempt<Result>(work: () => Result): Result | undefined {
  try {
    return work();
  } catch {
    return undefined;
  }
}

/** Parses JSON without validating its fields. Returns an empty object for any other text. */
export function parseOrEmpty<Fields>(text = ''): Partial<Fields> {
  return attempt(() => JSON.parse(text)) ?? {};
}
