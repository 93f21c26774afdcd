/**
 * Finds the secrets in the text that a client wrote into a request, and replaces those that the
 * caller's guard protects. Pure. It makes at most three passes, whatever the number of secrets: one
 * to recognize them, one to find where they recur, and one to check that none is left.
 *
 * Prompt caches and thinking signatures need each call to repeat the bytes of the previous one. So
 * the replacement of a text depends only on that text and those before it, never on a later one.
 */

import { SETTINGS } from '#client/secret-findings.js';
import { placeholderOf, shortPlaceholderOf } from '#coding-agents/hooks/secret-placeholder.js';
import { TextSearch } from '#runtime/text/text-search.js';
import { type LocatedCredential, locateCredentials } from '#secrets/credentials.js';
import type { OwnFormat } from '#secrets/own-formats.js';
import type { JsonObject } from '../http/json-object.js';
import { type Replacement, type StringEdit, withEditedStrings } from '../http/json-strings.js';
import { CALL_FINDINGS_MAX, type FoundSecret, foundSecret } from './found-secret.js';
import { type Input, inputsOf, isToolResult, outputTextsOf } from './turns.js';

/** The most text scanned in one call, which bounds its time: twice the largest context window. */
export const TEXT_LENGTH_MAX = 8 * 1024 * 1024;
/**
 * How many placeholders in one text explain themselves. The rest are short, to limit its growth.
 */
const EXPLAINED_MAX = 10;
/**
 * The most secrets that are followed through a call. Further ones are hidden wherever they are
 * recognized, but cost no search and no finding.
 */
const FOLLOWED_MAX = 2_000;
/** A private key is searched for by a part of its second line, because keys begin alike. */
const KEY_PART_LENGTH = 40;

export interface ScanOptions {
  readonly formats?: readonly OwnFormat[] | undefined;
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
  /** Who wrote the first text that has it. */
  author?: 'client' | 'model';
  /** An input in which it stays. */
  staysIn?: Input;
}

interface Span {
  readonly secret: Secret;
  readonly start: number;
  readonly end: number;
}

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
  /** By each string that shows them: the value, and the encoding in which it first appeared. */
  private readonly byForm = new Map<string, Secret[]>();
  /** By the index of an input, the parts to replace. */
  private readonly spans = new Map<number, Span[]>();
  private search: TextSearch | undefined;

  constructor(
    private readonly inputs: readonly Input[],
    private readonly options: ScanOptions,
  ) {}

  /** The first pass, which is the only one for a request without secrets. */
  recognize(): Pick<ScannedBody, 'scanned' | 'skipped'> {
    const { formats, skipsUserText } = this.options;
    let scanned = 0;
    let skipped = 0;
    for (const [index, input] of this.inputs.entries()) {
      if (skipsUserText && !isToolResult(input)) continue;
      const text = input.text.slice(0, TEXT_LENGTH_MAX - scanned);
      scanned += text.length;
      skipped += input.text.length - text.length;
      for (const found of locateCredentials(text, formats)) this.note(found, input, index);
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
      for (const text of outputTextsOf(input.precedingOutput)) {
        search.find(text, (form) => {
          for (const secret of this.byForm.get(form) ?? []) {
            if (index <= secret.recognizedAt) secret.author ??= 'model';
          }
        });
      }
      search.find(input.text, (form, start) => {
        for (const secret of this.byForm.get(form) ?? []) {
          secret.author ??= 'client';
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
      const spans = joined(all.filter(({ secret }) => secret.author !== 'model'));
      // The explanation is for the model, and would only lengthen a permission rule.
      const explainedMax = input.source === SETTINGS ? 0 : EXPLAINED_MAX;
      const replacements = spans.map(({ secret, start, end }, at): Replacement => {
        const written = input.text.slice(start, end);
        // Tools put line numbers and escapes between a key's lines, which must not change its ID.
        const id = hiding.idOf(isPrivateKey(written) ? secret.value : written);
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
    search.find(edited?.toString('latin1') ?? '', (form) => {
      for (const secret of this.byForm.get(form) ?? []) remaining.add(secret);
    });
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
    const forms = isPrivateKey(written)
      ? [value.slice(-KEY_PART_LENGTH)]
      : [...new Set([value, written])];
    this.secrets.set(value, secret);
    for (const form of forms) this.byForm.getOrInsertComputed(form, () => []).push(secret);
    return secret;
  }

  private addSpan(index: number, span: Span): void {
    this.spans.getOrInsertComputed(index, () => []).push(span);
  }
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
