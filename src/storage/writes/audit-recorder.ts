/**
 * Records audit events for actors. An event is created while a batch is decided and goes into the
 * same commit as the change it records (`Changes.evidence`); its ref can be returned as soon as
 * that commit completes. Events are masked and size-limited here, before anything is stored.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';
import type { JsonObject } from '#audit/format/canonical-json.js';
import { encodeEvent, type Party } from '#audit/format/event.js';
import type { Keyring, SigningKey } from '#audit/format/keyring.js';
import type { Masking } from '#audit/masking/masking.js';
import { decrypt, encrypt } from '#runtime/aes-gcm.js';
import type { Random } from '#runtime/random.js';
import type { Clock } from '#runtime/time/clock.js';
import { newRef } from '../chain-linker.js';
import type { EvidenceEvent } from '../evidence-store.js';

export type EvidenceCode = 'evidence_too_large' | 'evidence_invalid';

export interface Attribution {
  /** Such as `device.revoked`. */
  readonly kind: string;
  readonly by: Party;
  /** Milliseconds since the Unix epoch, on the storage clock. */
  readonly atMs: number;
  readonly data: JsonObject;
}

/** One per thread. */
export interface EvidenceRecorder extends Pick<Masking, 'matchesIn' | 'maskOf'> {
  /**
   * Masks and encodes an event under a new ref. Throws `evidence_too_large` or `evidence_invalid`.
   */
  event(attribution: Attribution): EvidenceEvent;
  /**
   * Masks text as it would be masked in an event field of that name, for storing outside the audit
   * log.
   */
  mask(field: string, text: string): string;
  /** Masks an object as if it were the data of an event. */
  maskData(data: Readonly<Record<string, unknown>>): JsonObject;
  /**
   * Returns `<key ID>.<HMAC-SHA256>`, by which any replica can recognize a value without storing
   * it. `label` separates purposes.
   */
  hmac(label: string, text: string): string;
  /** Verifies a result of `hmac` with any key in the keyring, in constant time. */
  isHmac(label: string, text: string, hmac: string): boolean;
  /** AES-256-GCM under a key that is derived for `label`, so any replica can decrypt it. */
  encrypt(label: string, text: string): string;
  /**
   * Undefined if the key that encrypted it is no longer in the keyring. Throws if the ciphertext
   * was altered.
   */
  decrypt(label: string, encrypted: string): string | undefined;
}

export function evidenceRecorder(options: {
  readonly keyring: Keyring;
  readonly masking: Masking;
  readonly clock: Clock;
  readonly random: Random;
}): EvidenceRecorder {
  const { keyring, masking, clock, random } = options;
  // All events of a batch have the same time, so it is formatted once.
  let time = { atMs: Number.NaN, text: '' };
  const timeOf = (atMs: number): string => {
    if (atMs !== time.atMs) time = { atMs, text: new Date(atMs).toISOString() };
    return time.text;
  };
  // Deriving a secret costs more than using it, so it is cached per key and label.
  const secrets = new Map<string, Uint8Array>();
  const hmacBy = (key: SigningKey, label: string, text: string): string => {
    const name = `${key.id}/${label}`;
    const secret = secrets.get(name) ?? key.derive(label);
    secrets.set(name, secret);
    return `${key.id}.${createHmac('sha256', secret).update(text).digest('hex')}`;
  };
  return {
    event: ({ kind, by, atMs, data }) => {
      const ref = newRef(random, clock);
      const draft = { ref, kind, at: timeOf(atMs), by, data };
      return { ref, text: encodeEvent(draft, masking) };
    },
    mask: (field, text) => {
      const { value } = masking.mask({ [field]: text }, 'data');
      return (value as Readonly<Record<string, string>>)[field] ?? '';
    },
    maskData: (data) => masking.mask(data, 'data').value as JsonObject,
    matchesIn: masking.matchesIn,
    maskOf: masking.maskOf,
    hmac: (label, text) => hmacBy(keyring.current, label, text),
    isHmac: (label, text, hmac) => {
      const key = keyring.find(hmac.split('.')[0] ?? '');
      if (key === undefined) return false;
      const expected = Buffer.from(hmacBy(key, label, text));
      const given = Buffer.from(hmac);
      return expected.length === given.length && timingSafeEqual(expected, given);
    },
    encrypt: (label, text) => encryptText(keyring.current, label, text, random),
    decrypt: (label, encrypted) => decryptText(keyring, label, encrypted),
  };
}

function encryptText(key: SigningKey, label: string, text: string, random: Random): string {
  const { nonce, tag, ciphertext } = encrypt(key.derive(label), text, random);
  const parts = [nonce, tag, ciphertext].map((part) => part.toString('base64url'));
  return [key.id, ...parts].join('.');
}

function decryptText(keyring: Keyring, label: string, encrypted: string): string | undefined {
  const [id = '', ...parts] = encrypted.split('.');
  const [nonce, tag, ciphertext] = parts.map((part) => Buffer.from(part, 'base64url'));
  const key = keyring.find(id);
  if (!key || !nonce || !tag || !ciphertext) return undefined;
  return decrypt(key.derive(label), { nonce, ciphertext, tag }).toString();
}
