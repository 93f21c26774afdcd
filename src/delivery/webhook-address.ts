/** Validates the URL of a webhook, or of another service that Halos calls. */

const ADDRESS_LENGTH_MAX = 4_096;

/** Accepts https without credentials or a fragment. `allowPrivate` also permits plain HTTP. */
export function isWebhookAddress(url: string | undefined, allowPrivate: boolean): url is string {
  if (url === undefined || url.length > ADDRESS_LENGTH_MAX || !URL.canParse(url)) return false;
  const { protocol, username, password, hash } = new URL(url);
  if (username !== '' || password !== '' || hash !== '') return false;
  return protocol === 'https:' || (allowPrivate && protocol === 'http:');
}

/** Describes a valid URL, to complete an error message that begins with "must be". */
export function webhookAddressExpected(allowPrivate: boolean): string {
  const scheme = allowPrivate ? 'an http or https URL' : 'an https URL';
  return `${scheme} without a user, password or fragment`;
}
