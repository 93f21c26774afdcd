/**
 * Warns about unknown users, so that a command with a mistyped name does not look like a success.
 */

import type { Output, ServerCommand } from '../program/command.js';
import { printable } from '../program/console.js';
import { type Api, ApiError } from './api.js';

export function unknownUserText(user: string): string {
  return `unknown user ${user}: no such user has signed in, enrolled a device or been provisioned`;
}

/**
 * Whether the server reports the user as unknown. False after an API error, which must not fail the
 * command.
 */
export async function isUnknownUser(api: Api, user: string): Promise<boolean> {
  try {
    return (await api.call('GET /api/v1/users/{user}', { path: { user } })).known === false;
  } catch (error) {
    if (error instanceof ApiError) return false;
    throw error;
  }
}

export function warnOfUnknownUser(output: Pick<Output, 'err'>, user: string): void {
  output.err(`halo: warning: ${printable(unknownUserText(user))}\n`);
}

/** Wraps a command, so that it is followed by a warning if the server does not know the user. */
export function forKnownUser(user: string | undefined, work: ServerCommand): ServerCommand {
  return async (api, output) => {
    const result = await work(api, output);
    if (user !== undefined && (await isUnknownUser(api, user))) warnOfUnknownUser(output, user);
    return result;
  };
}
