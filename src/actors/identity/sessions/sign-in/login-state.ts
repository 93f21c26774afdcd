/**
 * The state needed to complete a sign-in on any replica. It travels to the provider and back,
 * encrypted, as `state`, so that anonymous visits write nothing to storage.
 */

import { digestOf } from '../../../../credentials/secrets.js';
import type { Random } from '../../../../runtime/random.js';
import type { Clock } from '../../../../runtime/time/clock.js';
import { browserCookie, type CookieScope, hostCookie } from './cookies.js';
import type { Seal } from './seal.js';

/** Long enough to find a second factor. */
const STATE_MS = 10 * 60_000;
/** By so much the clocks of replicas may differ. */
const CLOCKS_DIFFER_MS = 60_000;
const PURPOSE = 'login-state';
/** 256 bits, as RFC 7636 §7.1 recommends for the verifier. */
const VERIFIER_BYTES = 32;
const MARK_BYTES = 16;
/** Longer than any state that is under way. */
const BROWSER_SECONDS = 900;
/** Tells apart as many tabs as anybody opens at once. */
const TAB_BYTES = 3;

/** One sign-in that was begun. */
export interface LoginState {
  readonly nonce: string;
  readonly verifier: string;
  readonly returnTo: string;
  /** The digest of what the browser's cookie says. */
  readonly browser: string;
  readonly expiresAtMs: number;
}

/** A state as it comes back. */
export type OpenedState = LoginState & { readonly isExpired: boolean };

type Cookies = ReadonlyMap<string, string>;

/** Makes and reads states. */
export class LoginStates {
  constructor(
    private readonly seal: Seal,
    private readonly scope: CookieScope,
    private readonly clock: Clock,
    private readonly random: Random,
  ) {}

  /** A new state, as text too, with the `Set-Cookie` that ties it to this browser. */
  begin(
    returnTo: string,
    cookies: Cookies,
    isNavigation: boolean,
  ): { readonly state: LoginState; readonly sealed: string; readonly cookie: string } {
    const { name, value } = this.marked(cookies) ?? this.newMark(isNavigation);
    const state = {
      nonce: this.text(MARK_BYTES),
      verifier: this.text(VERIFIER_BYTES),
      returnTo,
      browser: digestOf(value),
      expiresAtMs: this.clock.wallMs() + STATE_MS,
    };
    const cookie = hostCookie(name, value, this.scope, BROWSER_SECONDS);
    return { state, sealed: this.seal.seal(PURPOSE, state), cookie };
  }

  /** Where that sign-in was to lead, whoever began it; undefined: it is none of ours. */
  returnToOf(sealed: string): string | undefined {
    return (this.seal.open(PURPOSE, sealed) as LoginState | undefined)?.returnTo;
  }

  /** Undefined: it is none of ours, or was begun in another browser. */
  finish(sealed: string, cookies: Cookies): OpenedState | undefined {
    const state = this.seal.open(PURPOSE, sealed) as LoginState | undefined;
    if (state === undefined) return undefined;
    const isSame = this.marks(cookies).some(({ value }) => digestOf(value) === state.browser);
    if (!isSame) return undefined;
    const isExpired = this.clock.wallMs() > state.expiresAtMs + CLOCKS_DIFFER_MS;
    return { ...state, isExpired };
  }

  private marked(cookies: Cookies): { name: string; value: string } | undefined {
    return this.marks(cookies).find(({ value }) => /^[\w-]{22}$/.test(value));
  }

  private marks(cookies: Cookies): { name: string; value: string }[] {
    const prefix = browserCookie(this.scope);
    return [...cookies]
      .filter(([name]) => name.startsWith(prefix))
      .map(([name, value]) => ({ name, value }));
  }

  /**
   * All tabs share the cookie that is there. Where several are opened at once, none is there yet,
   * and the last answer would replace what the others rely on: so their names differ. Requests of
   * scripts, of which a page may send a hundred, sign nobody in and share one name.
   */
  private newMark(isNavigation: boolean): { name: string; value: string } {
    const tab = isNavigation ? `_${this.text(TAB_BYTES)}` : '';
    return { name: `${browserCookie(this.scope)}${tab}`, value: this.text(MARK_BYTES) };
  }

  private text(bytes: number): string {
    return Buffer.from(this.random.bytes(bytes)).toString('base64url');
  }
}
