/** What the recognizer reports. */

/** No secret is shorter, so a shorter text needs no scan. */
export const SECRET_LENGTH_MIN = 8;

export interface Credential {
  /** Such as `GitHub token`. It matches `[\w ,.-]{1,64}`, and has no part of the secret. */
  readonly kind: string;
  /** The same for each occurrence. It is a secret. */
  readonly value: string;
}

/** The start of a part of a text, and the index after its end. */
export interface Span {
  readonly start: number;
  readonly end: number;
}

/** One occurrence. `value` can differ from the text there, as for a key or an encoded token. */
export interface LocatedCredential extends Credential, Span {
  /** Only its surroundings revealed it, but it is so random that any other occurrence is it too. */
  readonly needsContext?: boolean;
  /**
   * It can be in a file of any name, so a gateway hides it only if the agent's hook guards files by
   * their content. For other agents, it is reported.
   */
  readonly needsContentGuard?: boolean;
}
