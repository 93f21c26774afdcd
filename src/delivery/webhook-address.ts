const ADDRESS_LENGTH_MAX = 4_096;

/** `allowPrivate` also permits plain HTTP, for private networks. */
export function isWebhookAddress(url: string | undefined, allowPrivate: boolean): url is string {
  if (url === undefined || url.length > ADDRESS_LENGTH_MAX || !URL.canParse(url)) return false;
  const { protocol, username, password, hash } = new URL(url);
  if (username !== '' || password !== '' || hash !== '') return false;
  return protocol === 'https:' || (allowPrivate && protocol === 'http:');
}

/** Completes "must be …". */
export function webhookAddressExpected(allowPrivate: boolean): string {
  const scheme = allowPrivate ? 'an http or https URL' : 'an https URL';
  return `${scheme} without a user, password or fragment`;
}
