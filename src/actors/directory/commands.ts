/** The `halo user` commands: show, deprovision, reinstate and relink. */

import type { Api } from '#command-line/api/api.js';
import { ApiError } from '#command-line/api/api.js';
import { holdsOwnToken } from '#command-line/api/own-token.js';
import { type Received, readAs } from '#command-line/api/read-response.js';
import { reportUnknownUser, YES_TO_USER } from '#command-line/api/unknown-user.js';
import { reasonOf } from '#command-line/options/reason-option.js';
import type {
  CommandGroup,
  CommandOutput,
  CommandSpec,
  Output,
} from '#command-line/program/command.js';
import { factsText } from '#command-line/program/console.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { andMore } from '#runtime/text/short-list.js';
import { listedRoleText } from './listed-role-text.js';
import { receipt, relinkedUsers } from './schemas.js';

const REASON = {
  name: 'reason',
  value: 'TEXT',
  help: 'Reason, recorded in the audit log (required)',
};

const RELINK: CommandSpec = {
  usage: 'relink [user]',
  description: 'Release a user name for another identity; ends all the user’s credentials',
  options: [
    REASON,
    { name: 'same-person', help: 'The name stays with its owner; required if the policy lists it' },
    { name: 'all', help: 'Relink every user after a change of provider; implies --same-person' },
    { name: 'issuer', value: 'URL', help: 'Issuer of the new identity; requires --subject' },
    { name: 'subject', value: 'SUB', help: 'Its subject (default: the next identity to sign in)' },
  ],
  prepare: ({ words: [user], given }) => {
    if (given.on('all') === (user !== undefined)) throw new UsageError('specify a user or --all');
    const issuer = given.text('issuer');
    const subject = given.text('subject');
    if ((issuer === undefined) !== (subject === undefined)) {
      throw new UsageError('--issuer and --subject must be used together');
    }
    const reason = reasonOf(given);
    if (user === undefined) {
      if (subject !== undefined) throw new UsageError('--subject applies to one user, not --all');
      return (api) => relinkAll(api, reason);
    }
    const body = {
      reason,
      to: subject === undefined || issuer === undefined ? undefined : { issuer, subject },
      ...(given.on('same-person') && { samePerson: true }),
    };
    return async (api, output) =>
      userOutput(
        await api.call('POST /api/v1/users/{user}/relink', { path: { user }, body }),
        output,
      );
  },
};

const DEPROVISION: CommandSpec = {
  usage: 'deprovision <user>',
  description: 'Revoke a user and everything issued to them, on every replica',
  options: [
    REASON,
    { name: 'yes', help: 'Do not ask, and accept a name that resembles another user’s' },
  ],
  prepare: ({ words: [user = ''], given }) => {
    const input = { path: { user }, body: { reason: reasonOf(given) } };
    const isConfirmed = given.on('yes');
    return async (api, output) => {
      const { confirm } = output;
      if (confirm !== undefined && !isConfirmed && (await holdsOwnToken(api, user))) {
        output.err('halo: this ends your own admin token, which then cannot reinstate you\n');
        if (!(await confirm('Deprovision yourself?'))) throw new ApiError('nothing was changed');
      }
      const value = await api.call('POST /api/v1/users/{user}/deprovision', input);
      const result = userOutput(value, output, isConfirmed);
      if (result.hasFailed) {
        output.err('halo: only the name as typed is blocked. If it is right, add --yes\n');
      }
      return result;
    };
  },
};

const REINSTATE: CommandSpec = {
  usage: 'reinstate <user>',
  description: 'Reinstate a user; their old devices stay revoked',
  options: [REASON, YES_TO_USER],
  prepare: ({ words: [user = ''], given }) => {
    const input = { path: { user }, body: { reason: reasonOf(given) } };
    return async (api, output) =>
      userOutput(
        await api.call('POST /api/v1/users/{user}/reinstate', input),
        output,
        given.on('yes'),
      );
  },
};

export const USER_COMMANDS: CommandGroup = {
  name: 'user',
  description: 'List, show, deprovision, reinstate and relink users',
  commands: [
    {
      usage: 'show <user>',
      description:
        'Show a user’s status, identity, groups, and what their last deprovisioning ended',
      prepare:
        ({ words: [user = ''] }) =>
        async (api, output) =>
          userOutput(await api.call('GET /api/v1/users/{user}', { path: { user } }), output),
    },
    DEPROVISION,
    REINSTATE,
    RELINK,
  ],
};

async function relinkAll(api: Api, reason: string): Promise<CommandOutput> {
  const value = await api.call('POST /api/v1/directory/relink', { body: { reason } });
  const { relinked } = readAs(relinkedUsers, value);
  return { value, text: factsText([['relinked', String(relinked)]]) };
}

type Fact = readonly [string, string];

/** A misspelled name fails the command, unless the user has confirmed it. */
function userOutput(response: unknown, output: Output, isConfirmed = false): CommandOutput {
  const value = readAs(receipt, response);
  const { user, known, active, groups, otherNames, identity, externalId } = value;
  const { ended, created, by, reason, at, ref } = value;
  const unknown = known === false ? { user, similar: value.similar } : undefined;
  const hasFailed = !isConfirmed && reportUnknownUser(output, unknown);
  const counts = Object.entries(ended).map(([what, count]) => `${what} ${count}`);
  const facts = [
    ...factsOf({
      user,
      active: active ? 'yes' : 'no',
      groups: listText(groups),
      'other names': listText(otherNames),
      identity: identity && `${identity.subject} at ${identity.issuer}`,
      externalId,
      ended: counts.join(', '),
    }),
    ...tokenFacts(value.adminTokens),
    ...keyFacts(value.apiKeys),
    ...createdFacts(created),
    ...(value.stillListed ?? []).map(
      (one): Fact => ['still listed', `as ${listedRoleText(one)}; remove that in the console`],
    ),
    ...factsOf({ by, reason, at, ref }),
  ];
  return { value, text: factsText(facts), hasFailed };
}

function factsOf(values: Readonly<Record<string, string | undefined>>): readonly Fact[] {
  return Object.entries(values).filter((fact): fact is [string, string] => fact[1] !== undefined);
}

function listText(list: readonly string[] = []): string | undefined {
  return list.length > 0 ? list.join(', ') : undefined;
}

function tokenFacts(tokens: Received<typeof receipt>['adminTokens']): readonly Fact[] {
  const { held = [], ended = [], remaining = [] } = tokens ?? {};
  const lines = [
    ...ended.map(({ name, killed }) =>
      killed
        ? `${name}: stopped until the user’s kill ends; replace it first if it has leaked`
        : `${name}: ended; remove it from the token file`,
    ),
    ...[...held, ...remaining].map(({ name, role, named }) =>
      named
        ? `${name}: valid, with the role ${role}`
        : `${name}: valid and unnamed; rotate it if the user knew it`,
    ),
  ];
  return lines.map((line) => ['admin token', line]);
}

function keyFacts(keys: Received<typeof receipt>['apiKeys']): readonly Fact[] {
  const { held = [], ended = [] } = keys ?? {};
  const lines = [
    ...held.map(({ id, name }) => `${id} (${name}): valid; deprovisioning will end it`),
    ...ended.map(({ id, name }) => `${id} (${name}): ended`),
  ];
  return lines.map((line) => ['API key', line]);
}

function createdFacts(created: Received<typeof receipt>['created']): readonly Fact[] {
  if (created === undefined) return [];
  const lines = created.items.map(({ kind, id, name, user }) => {
    return `${kind} ${id} (${name}${user === undefined ? '' : `, of ${user}`}), still valid`;
  });
  return [...lines, ...andMore(created.total - lines.length)].map((line) => ['created', line]);
}
