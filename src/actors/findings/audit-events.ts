/** Audit events for secrets and safety stops. They hold no part of a secret or a conversation. */
import { operation } from '#client/api/operations.js';
import type { AuditEventTable } from '#storage/writes/audit-event-kinds.js';
import { type Redo, repeatOf } from '#storage/writes/redo.js';

const SUBJECT = {
  finding: 'finding ID, which includes a keyed hash of the secret',
  secretKind: 'what it is, such as `GitHub token`',
  user: 'the user whose call contained it, or null',
} as const;
const MARK = { ...SUBJECT, everyone: 'whether the mark covers every user’s calls' } as const;

export const findingAuditEvents = {
  'finding.opened': {
    when: 'A secret reached a model provider. Recorded once per user and secret.',
    by: ['gateway'],
    data: {
      ...SUBJECT,
      agent: 'the agent, or null',
      session: 'the client’s session ID, or null',
      tool: 'the tool’s name, `a user message`, `the instructions`, or null',
      provider: 'the first provider that received it',
    },
    sentence: 'A secret ({secretKind}) reached {provider}',
    restore: {
      reported: ({ text }) => [
        {
          target: text('finding'),
          what: `the secret (${text('secretKind')}) of finding ${text('finding')}`,
          advice: 'may still have to be rotated',
          needsAcceptance: false,
        },
      ],
    },
  },
  'finding.closed': {
    when: 'A finding of a secret was closed.',
    by: ['admin', 'user'],
    data: { ...SUBJECT, resolution: '`rotated` or `harmless`' },
    sentence: '{by} closed the finding of a secret ({secretKind}) as {resolution}',
    restore: { harmless: 'The finding is open again.' },
  },
  'finding.marked': {
    when: 'A value was marked as harmless, so gateways neither hide nor report it.',
    by: ['admin', 'user'],
    data: MARK,
    sentence: '{by} marked a value ({secretKind}) as harmless',
    restore: { harmless: 'The value is treated as a secret again.' },
  },
  'finding.unmarked': {
    when: 'A value lost its mark as harmless, and its finding is open.',
    by: ['admin', 'user'],
    data: MARK,
    sentence: '{by} removed the mark of a harmless value ({secretKind})',
    restore: {
      repeated: ({ text }): Redo[] => {
        const path = { id: text('finding') };
        const request = operation('DELETE /api/v1/secret-findings/{id}/harmless', { path });
        return [repeatOf('unmark', path.id, request)];
      },
    },
  },
  'conversation.stopped': {
    when: 'A provider’s safety system stopped a conversation. Recorded once a day per session.',
    by: ['gateway'],
    data: {
      user: 'the user, or null',
      agent: 'the agent, or null',
      session: 'the client’s session ID, or null',
      provider: 'the provider',
      requestId: 'the request ID of the first call that it stopped',
    },
    sentence: '{provider} stopped a conversation for safety',
    restore: { harmless: 'The provider keeps the conversation stopped.' },
  },
} as const satisfies AuditEventTable;

declare module '#storage/writes/audit-event-kinds.js' {
  interface AuditEventKinds extends Readonly<typeof findingAuditEvents> {}
}
