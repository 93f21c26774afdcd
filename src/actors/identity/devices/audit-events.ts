import type { AuditEventTable } from '../../../writes/audit-event-kinds.js';

const DEVICE = 'device ID';
const USER = 'device owner';
const MINTED_IN = 'ref of the `enrollment-token.minted` event that identifies the token';
const OLD_UNTIL = 'end of the overlap; null if there was none';

export const deviceAuditEvents = {
  'enrollment-token.minted': {
    when: 'An enrollment token was issued. The ref of this event identifies the token.',
    by: ['admin', 'user'],
    data: { user: 'user who can enroll a device with it', expiresAt: 'expiration time' },
  },
  'enrollment-token.reissued': {
    when: 'A retried request replaced the token from the first response.',
    by: ['admin', 'user'],
    data: {
      user: 'user who can enroll a device with it',
      expiresAt: 'expiration time',
      mintedIn: MINTED_IN,
    },
  },
  'enrollment-tokens.voided': {
    when: 'All of a user’s enrollment tokens were voided.',
    by: ['admin', 'user'],
    data: { user: 'user name', voidedUpTo: 'tokens issued up to this time are void' },
  },
  'device.enrolled': {
    when: 'A device enrolled with an enrollment token.',
    by: ['enrollment-token'],
    data: {
      device: DEVICE,
      user: USER,
      name: 'self-reported device name',
      platform: 'such as `linux`',
      deviceKey: 'public key in base64url, if provided',
    },
  },
  'device.enrolled-again': {
    when: 'A retried enrollment replaced the credential from the first response.',
    by: ['enrollment-token'],
    data: { device: DEVICE, user: USER },
  },
  'device.revoked': {
    when: 'A device was permanently revoked, directly or by deprovisioning its user.',
    by: ['admin', 'user', 'server'],
    data: { device: DEVICE, user: USER, reason: 'stated reason' },
  },
  'device.rotated': {
    when: 'A device’s credential was rotated.',
    by: ['admin', 'user', 'device'],
    data: { device: DEVICE, user: USER, oldWorksUntil: OLD_UNTIL },
  },
  'device.reissued': {
    when: 'A retried rotation replaced the credential from the first response.',
    by: ['admin', 'user', 'device'],
    data: { device: DEVICE, user: USER },
  },
} as const satisfies AuditEventTable;

declare module '../../../writes/audit-event-kinds.js' {
  interface AuditEventKinds extends Readonly<typeof deviceAuditEvents> {}
}
