/**
 * The `halo mandate` commands: keygen, sign, list and revoke. A mandate is an approval that an
 * approver signs in advance. The last three run against a server, or directly on storage.
 */

import type { Party } from '#audit/format/event.js';
import { operation } from '#client/api/operations.js';
import { fetchItems, LIMIT, limitOf, listingText } from '#command-line/api/pages.js';
import { type Received, readAs } from '#command-line/api/read-response.js';
import { keygenCommand } from '#command-line/files/signing-key.js';
import { ONE_SHOT_OPTIONS, oneShotLocation } from '#command-line/options/data-location.js';
import { parsePath } from '#command-line/options/option-values.js';
import { REASON_OPTION, reasonOf } from '#command-line/options/reason-option.js';
import type { CommandGroup } from '#command-line/program/command.js';
import { type CommandOutput, type CommandSpec, Offline } from '#command-line/program/command.js';
import { below, type Column, factsText, tableText } from '#command-line/program/console.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { bodyOf } from '#http/schema/info.js';
import type { Ask } from '#runtime/actors/contract.js';
import { named, type WithDecisions } from '../commands.js';
import { decisions } from '../contract.js';
import type { ListMandates, MandateInfo } from './contract.js';
import { mandate, mandateId, mandateSigner, registeredMandate } from './schemas.js';

const PAGE_LIMIT_MAX = 100;

type Listed = Received<typeof mandate>;

const entityText = ({ type, id }: Party): string => `${type}::${id}`;

const COLUMNS: ReadonlyArray<Column<Listed>> = [
  { heading: 'ID', value: ({ id }) => id },
  { heading: 'STATUS', value: ({ status }) => status },
  below({
    heading: 'AGENT',
    value: ({ agent, user }) => entityText(agent) + (user ? ` for ${user}` : ''),
  }),
  below({ heading: 'ACTIONS', value: ({ actions }) => actions.join(', ') }),
  below({ heading: 'RESOURCES', value: ({ resources }) => resources.map(entityText).join(', ') }),
  { heading: 'USES LEFT', value: ({ remainingUses, uses }) => `${remainingUses} of ${uses}` },
  below({
    heading: 'BUDGET LEFT',
    value: ({ budget }) => (budget ? `${budget.remaining} of ${budget.limit} ${budget.field}` : ''),
  }),
  below({ heading: 'SIGNER', value: ({ signer }) => signer }),
  below({ heading: 'UNTIL', value: ({ expiresAt }) => expiresAt }),
];

const KEYGEN = keygenCommand('mandates.yaml: signers: [{user: NAME, key: KEY}]');

const signCommand = (withDecisions: WithDecisions): CommandSpec => ({
  usage: 'sign <file>',
  description: 'Sign the terms in a YAML file and register the mandate',
  options: [
    { name: 'key', value: 'FILE', help: 'Your Ed25519 private key, in PKCS 8 PEM (required)' },
    ...ONE_SHOT_OPTIONS,
  ],
  tokenHelp: 'File with an approver’s admin token, or a credential of the signer’s device',
  prepare: ({ words: [file = ''], given }) => {
    const key = given.text('key');
    if (key === undefined) throw new UsageError('--key is required');
    const files = [parsePath('<file>', file), parsePath('--key', key)] as const;
    const place = oneShotLocation(given);
    if (place === undefined) {
      return async (api, output) => {
        const prepared = await (await import('./signing.js')).prepareMandate(...files, output);
        const signer = await api.call('GET /api/v1/mandate-signers/{key}', {
          path: { key: prepared.publicKey },
        });
        const jws = await prepared.sign(readAs(mandateSigner, signer));
        return shownRegistration(await api.call('POST /api/v1/mandates', { body: { jws } }));
      };
    }
    requirePolicy(place.policyDir);
    return new Offline(async (output) => {
      const prepared = await (await import('./signing.js')).prepareMandate(...files, output);
      return withDecisions(place, output, async (ask, by) => {
        const jws = await prepared.sign(await ask(decisions).mandateSigner(prepared.publicKey));
        const terms = await ask(decisions).verifyMandate(jws);
        const registered = await ask(decisions).registerMandate({ terms, by });
        return { refs: [registered.ref], shown: () => shownRegistration(registered) };
      });
    });
  },
});

const listCommand = (withDecisions: WithDecisions): CommandSpec => ({
  usage: 'list',
  description: 'List mandates with their status and remaining allowance',
  isDefault: true,
  options: [{ name: 'active', help: 'Only active mandates' }, LIMIT, ...ONE_SHOT_OPTIONS],
  prepare: ({ given }) => {
    const limit = limitOf(given);
    const query = { status: given.on('active') ? ('active' as const) : undefined };
    const place = oneShotLocation(given);
    if (place === undefined) {
      const request = operation('GET /api/v1/mandates', { query });
      const paging = { limit, pageLimitMax: PAGE_LIMIT_MAX };
      return async (api) => shownList(await fetchItems(api, request, mandate, paging), limit);
    }
    requirePolicy(place.policyDir);
    return new Offline((output) =>
      withDecisions(place, output, async (ask) => {
        const found = await storedMandates(ask, { ...query, limit });
        return { refs: [], shown: () => shownList(found, limit) };
      }),
    );
  },
});

const revokeCommand = (withDecisions: WithDecisions): CommandSpec => ({
  usage: 'revoke <id>',
  description: 'Revoke a mandate permanently',
  options: [REASON_OPTION, ...ONE_SHOT_OPTIONS],
  prepare: ({ words, given }) => {
    const id = words[0]?.trim() ?? '';
    const isId: boolean = mandateId.is(id);
    if (!isId) throw new UsageError(`${id} is not a mandate ID; \`halo mandate list\` lists them`);
    const reason = named('--reason', reasonOf(given));
    const place = oneShotLocation(given);
    if (place === undefined) {
      const input = { path: { id }, body: { reason } };
      return async (api) =>
        shownMandate(await api.call('POST /api/v1/mandates/{id}/revoke', input));
    }
    return new Offline((output) =>
      withDecisions(place, output, async (ask, by) => {
        const info = await ask(decisions).revokeMandate({ id, reason, by });
        const refs = info.revoked ? [info.revoked.ref] : [];
        return { refs, shown: () => shownMandate(bodyOf(mandate)(info)) };
      }),
    );
  },
});

export function mandateCommands(withDecisions: WithDecisions): CommandGroup {
  return {
    name: 'mandate',
    description: 'Sign, list and revoke mandates: approvals given in advance',
    commands: [
      KEYGEN,
      ...[signCommand, listCommand, revokeCommand].map((one) => one(withDecisions)),
    ],
  };
}

/** Requires the policy. Without it no key is known, and every mandate would show `key_removed`. */
function requirePolicy(policyDir: string | undefined): void {
  if (policyDir === undefined) throw new UsageError('--policy-dir is required without a server');
}

async function storedMandates(ask: Ask, { limit, status }: Omit<ListMandates, 'after'>) {
  const infos: MandateInfo[] = [];
  let after: string | undefined = '';
  while (after !== undefined && infos.length < limit) {
    const size = Math.min(PAGE_LIMIT_MAX, limit - infos.length);
    const query: ListMandates = { after, status, limit: size };
    const page = await ask(decisions).mandates(query);
    infos.push(...page.items);
    after = page.last;
  }
  const items = infos.map((info) => readAs(mandate, bodyOf(mandate)(info)));
  return { items, more: after !== undefined };
}

function shownList(
  value: { items: readonly Listed[]; more: boolean },
  limit: number,
): CommandOutput {
  const text = listingText(value, limit, (rows) =>
    rows.length === 0 ? 'No mandates.\n' : tableText(COLUMNS, rows),
  );
  return { value, text };
}

function shownMandate(value: unknown): CommandOutput {
  return { value, text: tableText(COLUMNS, [readAs(mandate, value)]) };
}

function shownRegistration(value: unknown): CommandOutput {
  const { id, ref, warnings = [] } = readAs(registeredMandate, value);
  const warned = warnings.map((text): [string, string] => ['warning', text]);
  return { value, text: factsText([...Object.entries({ id, ref }), ...warned]) };
}
