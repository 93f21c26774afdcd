/**
 * Warns the user, once per outage, that tool calls run unchecked. The outage's first unchecked call
 * makes the warning pending. The first hook whose message the user would see then shows it, which
 * is that call's own hook in some agents, and the next prompt's hook in others.
 */
import { existsSync, statSync, unlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { hasCode } from '#command-line/files/private-file.js';
import { HOUR_MS } from '#runtime/time/units.js';
import { attempt } from '../attempt.js';
import type { StateDirectory } from '../state.js';

const WITH_CALL =
  'Halos is unavailable, so tool calls run unchecked until it responds again. ' +
  'Their number will be reported to your administrator.';
const WITH_PROMPT =
  'Some tool calls ran unchecked while Halos was unavailable. If the outage lasts, more will. ' +
  'Their number is reported to your administrator.';
/**
 * After this long, an outage counts as a new one. An idle device does not notice that one outage
 * has ended and another has begun.
 */
const OUTAGE_MS_MAX = 8 * HOUR_MS;

export class OutageWarning {
  /** Exists from an outage's first unchecked call until the server responds to a call again. */
  private readonly outageFile: string;
  /** Exists until the warning is shown, even if the outage ends first. */
  private readonly pendingFile: string;

  constructor(state: StateDirectory) {
    this.outageFile = join(state.path, 'hook-in-outage');
    this.pendingFile = join(state.path, 'hook-warning-pending');
  }

  /** Notes an unchecked call. Returns the warning if it is pending, and the user would see it. */
  claimForCall(isVisible: boolean, nowMs: number): string | undefined {
    if (this.hasExpired(nowMs)) this.endOutage();
    try {
      writeFileSync(this.outageFile, '', { flag: 'wx', mode: 0o600 });
      writeFileSync(this.pendingFile, '', { mode: 0o600 });
    } catch (error) {
      const isRecorded = hasCode(error, 'EEXIST') && !this.hasExpired(nowMs);
      // If the disk is full or read-only, a repeated warning is better than none.
      if (!isRecorded) return isVisible ? WITH_CALL : undefined;
    }
    return isVisible ? this.claim(WITH_CALL) : undefined;
  }

  /** Returns the warning if it is pending. Call this only if the prompt's user would see it. */
  claimForPrompt(): string | undefined {
    return this.claim(WITH_PROMPT);
  }

  endOutage(): void {
    if (existsSync(this.outageFile)) attempt(() => unlinkSync(this.outageFile));
  }

  private hasExpired(nowMs: number): boolean {
    const beganAtMs = attempt(() => statSync(this.outageFile).mtimeMs) ?? nowMs;
    return Math.abs(nowMs - beganAtMs) >= OUTAGE_MS_MAX;
  }

  /** Only one of several concurrent callers can remove the file, and so gets the text. */
  private claim(text: string): string | undefined {
    return attempt(() => {
      unlinkSync(this.pendingFile);
      return text;
    });
  }
}
