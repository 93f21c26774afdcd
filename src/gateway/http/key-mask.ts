/** Hides an upstream server's key wherever that server echoes it. */

/** Anything shorter is a placeholder, such as `ollama`, and would also match ordinary text. */
const KEY_LENGTH_MIN = 8;

/** Replaces the key with as many asterisks, so that lengths stay the same. */
export class KeyMask {
  /** The key as it is, in JSON and in a URL. */
  private readonly forms: readonly string[];

  constructor(key: string | null) {
    if (key === null || key.length < KEY_LENGTH_MIN) {
      this.forms = [];
      return;
    }
    const json = JSON.stringify(key).slice(1, -1);
    this.forms = [...new Set([key, json, json.replaceAll('/', '\\/'), encodeURIComponent(key)])];
  }

  text(text: string): string {
    let masked = text;
    for (const form of this.forms) {
      if (masked.includes(form)) masked = masked.replaceAll(form, '*'.repeat(form.length));
    }
    return masked;
  }
}
