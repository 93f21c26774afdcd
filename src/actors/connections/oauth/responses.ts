/** Converts what authorization servers really send into what `openid-client` accepts. */

export type Fields = Readonly<Record<string, unknown>>;

/**
 * Keeps only the usable fields that Halos needs. The old refresh token may be spent by now, so a
 * flaw in any other field must not cost the new one.
 */
export function asTokenResponse(fields: Fields): Response {
  const { access_token: accessToken, error } = fields;
  // GitHub and Slack report errors with status 200.
  if (error && !accessToken) return Response.json({ error }, { status: 400 });
  const seconds = Number(fields['expires_in']);
  // Slack's bearer tokens have the type `user`, and some servers name no type.
  const isBound = textOf(fields['token_type'])?.toLowerCase() === 'dpop';
  return Response.json({
    access_token: accessToken,
    token_type: isBound ? 'dpop' : 'bearer',
    refresh_token: textOf(fields['refresh_token']),
    expires_in: seconds > 0 && Number.isFinite(seconds) ? seconds : undefined,
    scope: textOf(fields['scope']),
  });
}

/**
 * Completes a registration response. The library insists on status 201 and on the secret's expiry,
 * which servers often omit.
 */
export function asRegistration(fields: Fields): Response {
  const present = Object.entries(fields).filter(([, value]) => value !== null);
  const client = { client_secret_expires_at: 0, ...Object.fromEntries(present) };
  return Response.json(client, { status: 201 });
}

function textOf(value: unknown): string | undefined {
  return typeof value === 'string' && value !== '' ? value : undefined;
}
