/** The response of `POST /api/v1/login-links`, which `halo login-link` also reads. */
import { fields, opaque, time } from '#http/schema/schema.js';

export const loginLink = fields({
  url: opaque(16_384, 'The URL to open in a browser on the same machine.'),
  expiresAt: time('When the link expires.'),
});
