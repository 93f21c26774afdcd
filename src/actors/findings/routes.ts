/** Gateways report secrets in model calls. Their users and administrators close the findings. */
import { array, optional } from 'superstruct';
import { httpProblems } from '#http/problems/problems.js';
import { BY_KEY, paging } from '#http/routes/paging.js';
import { asAdmin, defineRoute, onlyUser } from '#http/routes/route.js';
import { fields, userName, word, yesOrNo } from '#http/schema/schema.js';
import { canonicalUser } from '#policy/request/user-name.js';
import { problemError } from '#runtime/problem.js';
import { requesterOf } from '../devices/requester.js';
import { secretFindings } from './contract.js';
import { isFindingId } from './ids.js';
import { findingProblems } from './problems.js';
import { finding, findingId, findingReport, resolution } from './schemas.js';

const PATH = '/api/v1/secret-findings';

const reportFinding = defineRoute({
  operationId: 'reportSecretFinding',
  summary: 'Report that a secret has reached a model provider, or was hidden from it',
  method: 'POST',
  path: PATH,
  callers: ['gateway'],
  repeat: 'safe',
  fencing: 'none',
  isReceipt: true,
  body: {
    struct: findingReport,
    example: { kind: 'npm token', user: 'ann', provider: 'anthropic', digest: '5b'.repeat(32) },
  },
  answers: [
    {
      status: 200,
      description: 'The result.',
      body: fields({
        isNew: yesOrNo('False if it is known, or its user has too many findings.'),
        isFull: optional(yesOrNo('It was not stored, so report it again when it next appears.')),
      }),
    },
  ],
  handle: async ({ body, caller }, { ask, findingIds }) => {
    const { id } = requesterOf(caller);
    const report = { ...body, user: body.user && canonicalUser(body.user) };
    const { digest: _, ...kept } = report;
    const noted = { ...kept, ids: findingIds(report), by: { type: 'gateway', id } };
    const outcome = await ask(secretFindings).note(noted);
    return { status: 200, body: { isNew: outcome === 'new', isFull: outcome === 'full' } };
  },
});

const pages = paging('Findings', BY_KEY);

const listFindings = defineRoute({
  operationId: 'listSecretFindings',
  summary: 'List the open findings of secrets; only administrators see those of other users',
  method: 'GET',
  path: PATH,
  callers: ['session', 'admin'],
  query: fields({
    ...pages.query,
    user: optional(userName()),
    state: optional(word(['open', 'hidden'], '`hidden` lists the secrets that were only hidden.')),
  }),
  answers: [
    {
      status: 200,
      description: 'One page. `hasMore` means that later findings of its user were not recorded.',
      body: fields({ items: array(finding), ...pages.next }),
    },
  ],
  handle: async ({ query, caller }, { ask }) => {
    const { limit, after = '' } = pages.parse(query);
    const own = onlyUser(caller);
    const user = query.user === undefined ? own : canonicalUser(query.user);
    if (own !== undefined && user !== own) throw problemError(httpProblems.role_missing);
    const page = { user, after, limit: limit + 1 };
    const findings = ask(secretFindings);
    const found = await (query.state === 'hidden'
      ? findings.listHidden(page)
      : findings.list(page));
    return { status: 200, info: pages.pageOf(found, limit, ({ id }) => id) };
  },
});

const closeFinding = defineRoute({
  operationId: 'closeSecretFinding',
  summary: 'Close a finding as rotated or harmless; users can close their own',
  method: 'POST',
  path: `${PATH}/{id}/close`,
  callers: ['session', 'admin'],
  sample: { id: `sec_${'5b'.repeat(24)}` },
  repeat: 'safe',
  fencing: 'none',
  pathParameters: fields({ id: findingId }),
  body: { struct: fields({ resolution }), example: { resolution: 'rotated' } },
  answers: [{ status: 200, description: 'The closed finding.', body: finding }],
  problems: [findingProblems.finding_not_found],
  handle: async (call, { ask }) => {
    if (!isFindingId(call.path.id)) throw problemError(findingProblems.finding_not_found);
    const closing = { ...call.path, ...call.body, ofUser: onlyUser(call.caller) };
    return {
      status: 200,
      info: await ask(secretFindings).close({ ...closing, ...asAdmin(call) }),
    };
  },
});

export const findingRoutes = [reportFinding, listFindings, closeFinding];
