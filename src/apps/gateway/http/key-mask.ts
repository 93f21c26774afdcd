/**
 * Masks an upstream server's keys and tokens in its responses, so that a server that echoes one
 * does not reveal it to the client.
 */

/** The shortest key that is masked. A placeholder such as `ollama` would match ordinary text. */
const KEY_LENGTH_MIN = 8;
/**
 * The most run-time tokens kept. Each lasts minutes or hours, so this covers every running call.
 */
const ADDED_MAX = 8;

/** Replaces each secret with as many asterisks, so that lengths stay the same. */
export class KeyMask {
  private forms: readonly string[];
  private added: readonly string[] = [];

  /** Hides `secrets`, and whatever `base` hides now or later. */
  constructor(
    private readonly secrets: readonly string[] = [],
    private readonly base?: KeyMask,
  ) {
    this.forms = formsOf(secrets);
  }

  /** Hides a token from now on, in running calls too. */
  add(token: string): void {
    this.added = [...this.added.filter((one) => one !== token), token].slice(-ADDED_MAX);
    this.forms = formsOf([...this.secrets, ...this.added]);
  }

  /** The length of the longest text that it hides. */
  get lengthMax(): number {
    return Math.max(this.base?.lengthMax ?? 0, ...this.forms.map(({ length }) => length));
  }

  text(text: string): string {
    let masked = this.base === undefined ? text : this.base.text(text);
    for (const form of this.forms) {
      if (masked.includes(form)) masked = masked.replaceAll(form, '*'.repeat(form.length));
    }
    return masked;
  }
}

/** Returns each secret as it is, as it appears in JSON, and as it appears in a URL. */
function formsOf(secrets: readonly string[]): string[] {
  const forms = secrets.flatMap((key) => {
    if (key.length < KEY_LENGTH_MIN) return [];
    const json = JSON.stringify(key).slice(1, -1);
    return [key, json, json.replaceAll('/', '\\/'), encodeURIComponent(key)];
  });
  return [...new Set(forms)];
}
