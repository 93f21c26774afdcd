/**
 * `halo fleet keygen` and `halo fleet sign-pointer`, with which an operator signs the pointer to
 * the release that devices must run. Neither contacts a server.
 */

import { resolve } from 'node:path';
import { keygenCommand } from '#command-line/files/signing-key.js';
import {
  parseDurationMs,
  parsePath,
  parseWholeNumber,
} from '#command-line/options/option-values.js';
import { type CommandSpec, type Invocation, Offline } from '#command-line/program/command.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { systemClock } from '#runtime/time/clock.js';
import { POINTER_LIFETIME_MAX_MS, type PointerClaims, pointerClaims } from './schemas.js';

const DURATION = { minMs: 1_000, maxMs: POINTER_LIFETIME_MAX_MS };
const SEQUENCE = { min: 0, max: Number.MAX_SAFE_INTEGER };

const SIGN_POINTER: CommandSpec = {
  usage: 'sign-pointer <version> <digest>',
  description: 'Sign a release pointer, which names the release that devices should run',
  tokenHelp: 'Not used',
  options: [
    { name: 'key', value: 'FILE', help: 'Ed25519 private key, in PKCS 8 PEM (required)' },
    { name: 'channel', value: 'NAME', help: 'The channel in posture.yaml (default stable)' },
    {
      name: 'sequence',
      value: 'N',
      help: 'Must exceed that of the last pointer (default: the Unix time in seconds)',
    },
    { name: 'expires-in', value: 'TIME', help: 'Lifetime, at most 90d (default 30d)' },
    {
      name: 'previous',
      value: 'DIGEST=TIME',
      repeats: true,
      help: 'Also accept an older digest for this long, such as 7d; may be repeated',
    },
    {
      name: 'output',
      value: 'FILE',
      help: 'Write the pointer to this file instead of printing it',
    },
  ],
  prepare: (call) => {
    const key = call.given.text('key');
    const target = call.given.text('output');
    if (key === undefined) throw new UsageError('--key is required');
    const files = {
      key: parsePath('--key', key),
      output: target === undefined ? undefined : parsePath('--output', target),
    };
    if (files.output !== undefined && resolve(files.output) === resolve(files.key)) {
      throw new UsageError('--output must not be the key file');
    }
    const claims = claimsOf(call, Math.floor(systemClock.wallMs() / 1000));
    return new Offline(async (output) =>
      (await import('./signing.js')).signPointerFile(claims, files, output),
    );
  },
};

function claimsOf(
  { words: [version = '', digest = ''], given }: Invocation,
  now: number,
): PointerClaims {
  const after = (origin: string, text: string): number =>
    now + Math.floor(parseDurationMs(origin, text, DURATION) / 1000);
  const previous = (given.text('previous')?.split('\n') ?? []).map((text) => {
    // Split at the last `=`, because a base64 digest may end with padding.
    const at = text.lastIndexOf('=');
    if (at < 1) throw new UsageError('--previous must be DIGEST=TIME, such as sha256:9f2c=7d');
    const until = after('the time in --previous', text.slice(at + 1));
    return { digest: nameOf('the digest in --previous', text.slice(0, at)), until };
  });
  return {
    channel: nameOf('--channel', given.text('channel') ?? 'stable'),
    sequence: parseWholeNumber('--sequence', given.text('sequence') ?? String(now), SEQUENCE),
    version: nameOf('<version>', version),
    digest: nameOf('<digest>', digest),
    exp: after('--expires-in', given.text('expires-in') ?? '30d'),
    ...(previous.length > 0 && { previous }),
  };
}

function nameOf(origin: string, text: string): string {
  const { channel } = pointerClaims.schema;
  const trimmed = text.trim();
  if (channel.is(trimmed)) return trimmed;
  throw new UsageError(`${origin} must be ${channel.schema.expected}`);
}

export const POINTER_COMMANDS: readonly CommandSpec[] = [
  keygenCommand('posture.yaml: release: {keys: [KEY]}'),
  SIGN_POINTER,
];
