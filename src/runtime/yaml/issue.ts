/** A mistake in a configuration file. Lines and columns are 1-based, and 1 for the whole file. */
export interface ConfigIssue<Code extends string = string> {
  /** Any error rejects the file; a warning does not. */
  readonly severity: 'error' | 'warning';
  readonly code: Code;
  readonly file: string;
  readonly line: number;
  readonly column: number;
  readonly message: string;
}
