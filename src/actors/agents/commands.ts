/** The `halo token` commands, which exchange, issue, explain and revoke agent tokens. */

import { readAs } from '#command-line/api/read-response.js';
import type { GivenOptions, OptionSpec } from '#command-line/options/option-table.js';
import { reasonOf } from '#command-line/options/reason-option.js';
import type { CommandGroup } from '#command-line/program/command.js';
import { type CommandOutput, Offline } from '#command-line/program/command.js';
import { factsText, printable } from '#command-line/program/console.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { deliveryOf } from './cli/deliver.js';
import { explanation, JTI_PATTERN, newRevocation } from './schemas.js';

const TOKEN_OPTIONS: ReadonlyArray<OptionSpec<string>> = [
  { name: 'audience', value: 'AUDIENCE', repeats: true, help: 'Audience; may be repeated' },
  { name: 'scope', value: 'SCOPES', help: 'Space-separated scopes (default: all allowed)' },
  { name: 'output', value: 'FILE', help: 'Write the token to this file instead of printing it' },
  { name: 'watch', help: 'Keep running, and renew the token in --output before it expires' },
];

/** Loads the exchange client on use, so that other commands do not load `jose`. */
const client = () => import('./cli/exchange-client.js');

function audiencesOf(given: GivenOptions<string>): readonly string[] | undefined {
  return given.text('audience')?.split('\n');
}

export const TOKEN_COMMANDS: CommandGroup = {
  name: 'token',
  description: 'Exchange, issue, explain and revoke agent tokens',
  commands: [
    {
      usage: 'exchange <subject-file>',
      description:
        'Exchange a workload token for an agent token, or delegate or narrow an agent token',
      tokenHelp: 'Not used: the subject token authenticates the request',
      options: [
        { name: 'actor-file', value: 'FILE', help: 'Delegate to the agent whose token is in FILE' },
        {
          name: 'holder-key-file',
          value: 'FILE',
          help: 'Key that allows exchanging the same workload token again; created if missing',
        },
        ...TOKEN_OPTIONS,
      ],
      prepare: ({ words: [subjectFile = ''], given }) => {
        const deliver = deliveryOf(given);
        const request = {
          subjectFile,
          actorFile: given.text('actor-file'),
          holderKeyFile: given.text('holder-key-file'),
          audiences: audiencesOf(given) ?? [],
          scope: given.text('scope'),
        };
        return new Offline(async (output, serverUrl) => {
          const { requestExchange } = await client();
          return await deliver(() => requestExchange({ ...request, url: serverUrl() }), output);
        });
      },
    },
    {
      usage: 'issue <agent>',
      description: 'Issue a token for an agent that acts for this device’s user',
      tokenHelp: 'File with a device credential',
      options: TOKEN_OPTIONS,
      prepare: ({ words: [agent = ''], given }) => {
        const deliver = deliveryOf(given);
        const body = { agent, audiences: audiencesOf(given), scope: given.text('scope') };
        return (api, output) =>
          deliver(
            async () => (await api.reopened()).call('POST /api/v1/agent-credentials', { body }),
            output,
          );
      },
    },
    {
      usage: 'explain <file>',
      description: 'Show the chain of the agent token in a file; exits with 1 if it is rejected',
      prepare:
        ({ words: [file = ''] }) =>
        async (api) => {
          const token = await (await client()).readToken(file);
          return explained(await api.call('POST /api/v1/tokens/explain', { body: { token } }));
        },
    },
    {
      usage: 'revoke <jti>',
      description: 'Revoke an agent token and every token derived from it',
      options: [{ name: 'reason', value: 'TEXT', help: 'Reason for the audit log (required)' }],
      prepare: ({ words: [word = ''], given }) => {
        const jti = word.trim();
        if (!JTI_PATTERN.test(jti)) {
          throw new UsageError(
            '<jti> must be a token ID (agt_…), which `halo token explain` shows',
          );
        }
        const reason = reasonOf(given);
        return async (api) => {
          const value = await api.call('PUT /api/v1/revocations/{jti}', {
            path: { jti },
            body: { reason },
          });
          const { unmatched } = readAs(newRevocation, value);
          if (unmatched === undefined) {
            return { value, text: `Revoked ${jti} and its descendants.\n` };
          }
          const text =
            `${printable(unmatched)}\nThe revocation is stored, but probably stops nothing. ` +
            'Check the ID with `halo token explain`.\n';
          return { value, text, hasFailed: true };
        };
      },
    },
  ],
};

function explained(value: unknown): CommandOutput {
  const { active, reason, detail, token } = readAs(explanation, value);
  const facts: [string, string][] = [['status', active ? 'active' : `${reason}: ${detail}`]];
  if (token !== undefined) {
    facts.push(
      ['agent', token.agent],
      ['user', token.user ?? '-'],
      ['root', `${token.root.type} ${token.root.id}`],
      ['audiences', token.audiences.join(' ')],
      ['scope', token.scope.join(' ')],
      ['expires', token.expiresAt],
      ...token.chain.map(({ agent, jti }, at): [string, string] => [
        `link ${at + 1}`,
        `${jti} ${agent}`,
      ]),
    );
  }
  return { value, text: factsText(facts), hasFailed: !active };
}
