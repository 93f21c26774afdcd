/** Applies the version bounds of a device's profile to the user agent of its model calls. */
import type { IncomingMessage } from 'node:http';
import type { Admitted } from '#client/admissions/admission-types.js';
import { exclusionOf, installCommand } from '#coding-agents/profiles/client-version.js';
import { originOf } from '../calls/call-origin.js';
import { Rejection } from '../errors.js';

/**
 * Returns a rejection if the coding agent's version is out of bounds. A user agent without a
 * version passes: the bounds only prevent accidents, because anyone can forge the header.
 */
export function versionRejection(
  request: IncomingMessage,
  { clientVersions }: Admitted,
): Rejection | undefined {
  if (clientVersions === undefined) return undefined;
  const [name, version] = originOf(request).client?.split('/') ?? [];
  const bounds = clientVersions.find(({ client }) => client === name);
  const reason = bounds && exclusionOf(bounds.client, version, bounds);
  if (bounds === undefined || reason === undefined) return undefined;
  const advice = `Run \`${installCommand(bounds.client, bounds)}\`, and start it again.`;
  return new Rejection('client_version_denied', `${reason} ${advice}`);
}
