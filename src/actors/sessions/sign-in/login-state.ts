/**
 * The state needed to complete a sign-in on any replica. It travels to the provider and back,
 * encrypted, as `state`, so that anonymous visits write nothing to storage.
 */

import type { Seal } from '#identity/seal.js';
import { digestOf } from '#identity/secrets.js';
import type { Random } from '#runtime/random.js';
import type { Clock } from '#runtime/time/clock.js';
import { browserCookie, type CookieScope, hostCookie } from './cookies.js';

/** A state lasts long enough to complete multi-factor authentication. */
const STATE_MS = 10 * 60_000;
/** The tolerated clock skew between replicas. */
const CLOCK_SKEW_MS = 60_000;
const PURPOSE = 'login-state';
/** 256 bits, as RFC 7636 §7.1 recommends for the verifier. */
const VERIFIER_BYTES = 32;
const NONCE_BYTES = 16;
/** The browser cookie's lifetime, which exceeds that of any state. */
const BROWSER_SECONDS = 900;
/** The random part of a cookie's name, which distinguishes tabs that are opened concurrently. */
const TAB_BYTES = 3;

export interface LoginState {
  readonly nonce: string;
  readonly verifier: string;
  readonly returnTo: string;
  /** The digest of the browser cookie, which binds the state to one browser. */
  readonly browser: string;
  readonly expiresAtMs: number;
}

export type OpenedState = LoginState & { readonly isExpired: boolean };

type Cookies = ReadonlyMap<string, string>;

export class LoginStates {
  constructor(
    private readonly seal: Seal,
    private readonly scope: CookieScope,
    private readonly clock: Clock,
    private readonly random: Random,
  ) {}

  /** Creates a state, its encrypted form, and the `Set-Cookie` that binds it to this browser. */
  begin(
    returnTo: string,
    cookies: Cookies,
    isNavigation: boolean,
  ): { readonly state: LoginState; readonly sealed: string; readonly cookie: string } {
    const { name, value } = this.findBrowserCookie(cookies) ?? this.newBrowserCookie(isNavigation);
    const state = {
      nonce: this.text(NONCE_BYTES),
      verifier: this.text(VERIFIER_BYTES),
      returnTo,
      browser: digestOf(value),
      expiresAtMs: this.clock.wallMs() + STATE_MS,
    };
    const cookie = hostCookie(name, value, this.scope, BROWSER_SECONDS);
    return { state, sealed: this.seal.seal(PURPOSE, state), cookie };
  }

  /** The return address, without the browser check. Undefined if the state cannot be decrypted. */
  returnToOf(sealed: string): string | undefined {
    return (this.seal.open(PURPOSE, sealed) as LoginState | undefined)?.returnTo;
  }

  /** Opens a state, unless it cannot be decrypted or was created for another browser. */
  finish(sealed: string, cookies: Cookies): OpenedState | undefined {
    const state = this.seal.open(PURPOSE, sealed) as LoginState | undefined;
    if (state === undefined) return undefined;
    const isSame = this.browserCookies(cookies).some(
      ({ value }) => digestOf(value) === state.browser,
    );
    if (!isSame) return undefined;
    const isExpired = this.clock.wallMs() > state.expiresAtMs + CLOCK_SKEW_MS;
    return { ...state, isExpired };
  }

  private findBrowserCookie(cookies: Cookies): { name: string; value: string } | undefined {
    return this.browserCookies(cookies).find(({ value }) => /^[\w-]{22}$/.test(value));
  }

  private browserCookies(cookies: Cookies): { name: string; value: string }[] {
    const prefix = browserCookie(this.scope);
    return [...cookies]
      .filter(([name]) => name.startsWith(prefix))
      .map(([name, value]) => ({ name, value }));
  }

  /**
   * Creates a browser cookie. Tabs share an existing one, but if several open concurrently before
   * there is one, the last response would overwrite the others' cookies, so each gets its own name.
   * Script requests, of which a page may send a hundred, cannot complete a sign-in and share one
   * name.
   */
  private newBrowserCookie(isNavigation: boolean): { name: string; value: string } {
    const tab = isNavigation ? `_${this.text(TAB_BYTES)}` : '';
    return { name: `${browserCookie(this.scope)}${tab}`, value: this.text(NONCE_BYTES) };
  }

  private text(bytes: number): string {
    return Buffer.from(this.random.bytes(bytes)).toString('base64url');
  }
}
