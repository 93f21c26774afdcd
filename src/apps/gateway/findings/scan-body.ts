/**
 * Finds the secrets in the text that a client wrote into a request, and replaces those that the
 * caller's guard protects. It makes at most three passes, whatever the number of secrets: one
 * to recognize them, one to find where they recur, and one to check that none is left.
 *
 * Prompt caches and thinking signatures need each call to repeat the bytes of the previous one. So
 * the replacement of a text depends only on that text and those before it, never on a later one.
 */

import { SETTINGS } from '#client/secret-findings.js';
import { placeholderOf, shortPlaceholderOf } from '#coding-agents/hooks/secret-placeholder.js';
import { TextSearch } from '#runtime/text/text-search.js';
import type { LocatedCredential } from '#secrets/credentials.js';
import { percentDecoded } from '#secrets/encodings.js';
import { Rejection } from '../errors.js';
import type { JsonObject } from '../http/json-object.js';
import { type Replacement, type StringEdit, withEditedStrings } from '../http/json-strings.js';
import type { Locate } from './clean-texts.js';
import { CALL_FINDINGS_MAX, type FoundSecret, foundSecret } from './found-secret.js';
import { forEachOutputText, type Input, inputsOf, isToolResult } from './turns.js';

/** The most text scanned in one call, which bounds its time: twice the largest context window. */
const TEXT_LENGTH_MAX = 8 * 1024 * 1024;
/**
 * How many placeholders in one text explain themselves. The rest are short, to limit its growth.
 */
const EXPLAINED_MAX = 10;
/**
 * The most secrets that are followed through a call. Further ones are hidden wherever they are
 * recognized, but cost no search and no finding.
 */
const FOLLOWED_MAX = 2_000;
/** The most placeholders in a call, which bounds its memory. More exceed any context window. */
const PLACEHOLDERS_MAX = 50_000;
/** A private key is searched for by a part of its second line, because keys begin alike. */
const KEY_PART_LENGTH = 40;
/** A JSON string with an image or a file. It can be most of a body, and shows no secret as text. */
const ENCODED_DATA = /"(?:data:[\w/.+-]{1,64};base64,)?(?=[A-Za-z\d+/]{8192})[A-Za-z\d+/]*={0,2}"/;

export interface ScanOptions {
  readonly locate: Locate;
  /** Only secrets in tools' results count. */
  readonly skipsUserText?: boolean | undefined;
  readonly isHarmless?: ((value: string) => boolean) | undefined;
  /** Without it, secrets are only reported. */
  readonly hiding?: Hiding | undefined;
}

export interface Hiding {
  /** The tag of the caller's guard. */
  readonly tag: string;
  readonly guardsByContent: boolean;
  /** Returns the ID in a secret's placeholder. */
  readonly idOf: (secret: string) => string;
}

export interface ScannedBody {
  /** The body with placeholders; the same buffer if nothing was replaced. */
  readonly bytes: Buffer;
  /** The secrets to report. A secret that `bytes` still has elsewhere is not `hidden`. */
  readonly secrets: readonly FoundSecret[];
  /** Bytes of text within and beyond the limit. */
  readonly scanned: number;
  readonly skipped: number;
}

/** One value, however often the request has it. */
interface Secret {
  readonly kind: string;
  readonly value: string;
  /** The index of the first input in which it was recognized. */
  readonly recognizedAt: number;
  /** From the input with this index on, it is hidden even where nothing reveals it as a secret. */
  recursFrom: number;
  /** Who wrote the first text that has it. A tool that the provider has run is not the model. */
  author?: 'model' | 'other';
  /** An input in which it stays. */
  staysIn?: Input;
}

interface Span {
  readonly secret: Secret;
  readonly start: number;
  readonly end: number;
}

/** Throws `Rejection` if the request has too many secrets to replace. */
export function scanBody(body: JsonObject, options: ScanOptions): ScannedBody {
  const scan = new BodyScan(inputsOf(body), options);
  const counts = scan.recognize();
  if (scan.secrets.size === 0) return { bytes: body.bytes, secrets: [], ...counts };
  scan.follow();
  const edits = scan.edits();
  const bytes = edits.length === 0 ? body.bytes : withEditedStrings(body, edits);
  return { bytes, secrets: scan.findings(edits.length === 0 ? undefined : bytes), ...counts };
}

class BodyScan {
  /** By value, in the order of their recognition. */
  readonly secrets = new Map<string, Secret>();
  private readonly harmless = new Set<string>();
  /** By each string that shows them: the value, its first encoding, and both in JSON. */
  private readonly byForm = new Map<string, Secret[]>();
  /** By the index of an input and then by their start, the parts to replace. */
  private readonly spans = new Map<number, Map<number, Span>>();
  private spanCount = 0;
  private search: TextSearch | undefined;

  constructor(
    private readonly inputs: readonly Input[],
    private readonly options: ScanOptions,
  ) {}

  /** The first pass, which is the only one for a request without secrets. */
  recognize(): Pick<ScannedBody, 'scanned' | 'skipped'> {
    const { locate, skipsUserText } = this.options;
    let scanned = 0;
    let skipped = 0;
    for (const [index, input] of this.inputs.entries()) {
      if (skipsUserText && !isToolResult(input)) continue;
      const text = input.text.slice(0, TEXT_LENGTH_MAX - scanned);
      scanned += text.length;
      skipped += input.text.length - text.length;
      for (const found of locate(text)) this.note(found, input, index);
    }
    return { scanned, skipped };
  }

  /**
   * The second pass, which reads the model's output too. It finds who wrote each secret first, and
   * where one recurs that only its context revealed, as a URL's password does in `mysql -p`.
   */
  follow(): void {
    const search = new TextSearch(this.byForm.keys());
    this.search = search;
    for (const [index, input] of this.inputs.entries()) {
      forEachOutputText(input.precedingOutput, (text, isOwn) => {
        search.find(text, (form) => {
          for (const secret of this.byForm.get(form) ?? []) {
            secret.author ??= isOwn && index <= secret.recognizedAt ? 'model' : 'other';
            secret.staysIn ??= this.inputs[secret.recognizedAt] as Input;
          }
        });
      });
      search.find(input.text, (form, start) => {
        for (const secret of this.byForm.get(form) ?? []) {
          secret.author ??= 'other';
          if (index < secret.recursFrom || input.isUnchanged) continue;
          this.addSpan(index, { secret, start, end: start + form.length });
        }
      });
    }
  }

  /** A value that the model made up is no secret, and hiding it would only mislead the model. */
  edits(): StringEdit[] {
    const { hiding } = this.options;
    if (hiding === undefined) return [];
    return [...this.spans].flatMap(([index, all]) => {
      const input = this.inputs[index] as Input;
      const spans = joined([...all.values()].filter(({ secret }) => secret.author !== 'model'));
      // The explanation is for the model, and would only lengthen a permission rule.
      const explainedMax = input.source === SETTINGS ? 0 : EXPLAINED_MAX;
      const replacements = spans.map(({ secret, start, end }, at): Replacement => {
        const id = hiding.idOf(identityOf(secret, input.text.slice(start, end)));
        const toText = at < explainedMax ? placeholderOf : shortPlaceholderOf;
        return { start, end, text: toText(id, hiding.tag) };
      });
      return replacements.length === 0 ? [] : { ...input, replacements };
    });
  }

  /**
   * Returns the secrets to report, of which the forwarded ones come first. The third pass is over
   * the edited body, because even a field that the scan does not read can have a secret.
   */
  findings(edited: Buffer | undefined): FoundSecret[] {
    const remaining = new Set<Secret>();
    const search = this.search as TextSearch;
    for (const part of edited?.toString('latin1').split(ENCODED_DATA) ?? []) {
      search.find(part, (form) => {
        for (const secret of this.byForm.get(form) ?? []) remaining.add(secret);
      });
    }
    const isHidden = (secret: Secret): boolean =>
      secret.staysIn === undefined && search.isComplete && !remaining.has(secret);
    const real = [...this.secrets.values()].filter(({ author }) => author !== 'model');
    const forwarded = real.filter((secret) => !isHidden(secret)).slice(-CALL_FINDINGS_MAX);
    const hidden = real.filter(isHidden).slice(-CALL_FINDINGS_MAX);
    return [...forwarded, ...hidden].map((secret) => {
      const found = foundSecret(
        secret,
        secret.staysIn ?? (this.inputs[secret.recognizedAt] as Input),
      );
      return isHidden(secret) ? { hidden: true, ...found } : found;
    });
  }

  private note(found: LocatedCredential, input: Input, index: number): void {
    const { start, end, needsContext, needsContentGuard } = found;
    const { hiding } = this.options;
    const isGuarded = hiding !== undefined && (hiding.guardsByContent || !needsContentGuard);
    const isReplaced = isGuarded && !input.isUnchanged;
    // The limit leaves capacity for secrets that leak, whose findings matter most.
    const followedMax = isReplaced ? FOLLOWED_MAX : FOLLOWED_MAX + CALL_FINDINGS_MAX;
    const secret = this.secretOf(found, input, index, this.secrets.size < followedMax);
    if (secret === undefined) return;
    if (isGuarded && needsContext) secret.recursFrom = Math.min(secret.recursFrom, index);
    if (isReplaced) this.addSpan(index, { secret, start, end });
    else secret.staysIn ??= input;
  }

  /** Returns the secret of an occurrence, or undefined if its value was marked as harmless. */
  private secretOf(
    found: LocatedCredential,
    input: Input,
    index: number,
    isFollowed: boolean,
  ): Secret | undefined {
    const { kind, value, start, end } = found;
    const known = this.secrets.get(value);
    if (known !== undefined || this.harmless.has(value)) return known;
    const secret = { kind, value, recognizedAt: index, recursFrom: Infinity };
    if (!isFollowed) return secret;
    if (this.options.isHarmless?.(value)) {
      this.harmless.add(value);
      return undefined;
    }
    const written = input.text.slice(start, end);
    const plain = isPrivateKey(written) ? [value.slice(-KEY_PART_LENGTH)] : [value, written];
    const forms = new Set([...plain, ...plain.map((form) => JSON.stringify(form).slice(1, -1))]);
    this.secrets.set(value, secret);
    for (const form of forms) this.byForm.getOrInsertComputed(form, () => []).push(secret);
    return secret;
  }

  private addSpan(index: number, span: Span): void {
    const spans = this.spans.getOrInsertComputed(index, () => new Map());
    const known = spans.get(span.start);
    if (known === undefined) this.spanCount += 1;
    if (known === undefined || known.end < span.end) spans.set(span.start, span);
    if (this.spanCount > PLACEHOLDERS_MAX) {
      const message = `The request has secrets in more than ${PLACEHOLDERS_MAX} places.`;
      throw new Rejection('body_too_large', message);
    }
  }
}

/**
 * Returns the text on which a placeholder's ID depends. A key's line numbers and a URL's escapes do
 * not count. Base64 does, because a stray newline or a second encoding in it is a common fault.
 */
function identityOf({ value }: Secret, written: string): string {
  return isPrivateKey(written) || percentDecoded(written) === value ? value : written;
}

function isPrivateKey(written: string): boolean {
  return written.startsWith('-----');
}

/** Sorts the spans, and joins those that overlap, so that they share one placeholder. */
function joined(spans: Span[]): Span[] {
  const result: Span[] = [];
  for (const span of spans.sort((one, other) => one.start - other.start)) {
    const last = result.at(-1);
    if (last === undefined || span.start >= last.end) result.push(span);
    else if (span.end > last.end) result[result.length - 1] = { ...last, end: span.end };
  }
  return result;
}
