/** The dialogs that add a kill, which blocks a target on every gateway. */

import type { ResponseOf } from '#client/api/operations.js';
import { api } from '../../api/client.js';
import { type Action, type Field, REASON, type Values } from '../../components/action.js';
import { sentenceCase } from '../../text/format.js';
import { resolveDevice } from '../devices/names.js';
import { Acknowledgments } from './acknowledgments.js';
import { EarlierKillNotice } from './earlier-kill.js';
import { KillPreview, SUGGESTIONS, type Target } from './preview.js';
import { KillHeadline } from './unmatched.js';

const KINDS = [
  'agent',
  'model',
  'provider',
  'user',
  'team',
  'device',
  'workload',
  'mcp-server',
  'tool',
  'program',
  'host',
  'skill',
  'experiment',
  'mandate',
];

export const kindLabel = (kind: string): string => sentenceCase(kind).replace(/^Mcp /, 'MCP ');

export const KIND_CHOICES = KINDS.map((kind) => [kind, kindLabel(kind)] as const);

const TARGET_FIELDS: readonly Field[] = [
  { name: 'kind', label: 'Kind', choices: KIND_CHOICES },
  { name: 'id', label: 'Name or ID', list: SUGGESTIONS },
];

const DURATION: Field = {
  name: 'seconds',
  label: 'Duration',
  choices: [
    ['', 'Until lifted'],
    ['900', '15 minutes'],
    ['3600', '1 hour'],
    ['28800', '8 hours'],
    ['86400', '1 day'],
    ['604800', '7 days'],
  ],
};

type Killed = ResponseOf<'PUT /api/v1/kill-list/{kind}/{id}'>;

/** Returns the parts that all kill dialogs share. `targetOf` reads the target from the form. */
function killAction(
  targetOf: (values: Values) => Target,
  name?: string,
): Omit<Action<Killed>, 'title'> {
  return {
    verb: 'Kill',
    isDestructive: true,
    preview: (values) => <KillPreview {...targetOf(values)} seconds={Number(values.seconds)} />,
    request: (values, startMs) => {
      const { kind, id } = targetOf(values);
      const seconds = Number(values.seconds);
      const expiresAt = seconds ? new Date(startMs + seconds * 1000).toISOString() : undefined;
      const body = { reason: values.reason ?? '', expiresAt };
      // A target that is already killed can have a kill that lasts longer. The preview then offers
      // the field `shorten`, whose value is the version of the list that the user saw.
      const query = { shorten: String(values.shorten !== undefined), seen: values.shorten };
      return api('PUT /api/v1/kill-list/{kind}/{id}', { path: { kind, id }, query, body });
    },
    done: (values) =>
      `Killed ${targetOf(values).kind} ${name ?? values.label ?? targetOf(values).id}`,
    headline: ({ entry }, message) => <KillHeadline target={entry} message={message} />,
    result: (killed) => (
      <>
        <EarlierKillNotice killed={killed} />
        <Acknowledgments of={killed} />
      </>
    ),
  };
}

/**
 * Returns the action that kills `target`, or asks for a target if there is none. `name` is shown
 * instead of the target's ID.
 */
export function kill(target?: Target, name?: string): Action<Killed> {
  return {
    ...killAction(({ kind = '', id = '' }) => target ?? { kind, id }, name),
    title: target ? `Kill this ${target.kind}` : 'Add a kill',
    ...(target && { target: [name ?? target.id, name ? target.id : kindLabel(target.kind)] }),
    resolve: async ({ kind, id = '' }) => (kind === 'device' ? resolveDevice(id) : {}),
    fields: [...(target ? [] : TARGET_FIELDS), REASON, DURATION],
  };
}

/**
 * Returns a kill that asks for the kind, with no default: a kill of the wrong kind blocks nothing.
 */
export function killOfUnknownKind(id: string): Action<Killed> {
  const kindField: Field = {
    name: 'kind',
    label: 'Kind',
    hint: 'The budget does not specify what its subjects are.',
    choices: [['', 'Select a kind'], ...KIND_CHOICES],
    mustChoose: true,
  };
  return {
    ...killAction(({ kind = '' }) => ({ kind, id })),
    title: 'Kill this subject',
    target: [id],
    fields: [kindField, REASON, DURATION],
  };
}
