/** Gateways report secrets in model calls. Their users and administrators close the findings. */
import { array, optional } from 'superstruct';
import { httpProblems } from '#http/problems/problems.js';
import { BY_KEY, paging } from '#http/routes/paging.js';
import { asAdmin, defineRoute, onlyUser, type RouteContext } from '#http/routes/route.js';
import { fields, name, userName, word, yesOrNo } from '#http/schema/schema.js';
import { fieldProblem } from '#http/schema/validation.js';
import { canonicalUser } from '#policy/request/user-name.js';
import { problemError } from '#runtime/problem.js';
import { type Fingerprints, fingerprintOf, ownerOf } from '#secrets/fingerprints.js';
import { requesterOf } from '../devices/requester.js';
import { type FingerprintKey, secretFindings } from './contract.js';
import { isFindingId } from './ids.js';
import { findingProblems } from './problems.js';
import { finding, findingId, findingReport, resolution } from './schemas.js';

const PATH = '/api/v1/secret-findings';
const KEY_BYTES = 32;
const SEAL_PURPOSE = 'fingerprints';
const SAMPLE = { id: `sec_${'5b'.repeat(24)}` };

/** Returns the key of the fingerprints, which the first call creates. */
async function fingerprintKey({ ask, random }: RouteContext): Promise<FingerprintKey> {
  const stored = await ask(secretFindings).fingerprintKey();
  if (stored !== null) return stored;
  const key = Buffer.from(random.bytes(KEY_BYTES)).toString('hex');
  return ask(secretFindings).createFingerprintKey(key);
}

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
  handle: async ({ body, caller }, context) => {
    const { ask, findingIds, findingSeal } = context;
    const { id } = requesterOf(caller);
    const report = { ...body, user: body.user && canonicalUser(body.user) };
    const { digest, ...kept } = report;
    const { key } = await fingerprintKey(context);
    const fingerprints: Fingerprints = {
      own: fingerprintOf(key, ownerOf(report), digest),
      shared: fingerprintOf(key, undefined, digest),
    };
    const outcome = await ask(secretFindings).note({
      ...kept,
      ids: findingIds(report),
      sealedFingerprints: findingSeal.seal(SEAL_PURPOSE, fingerprints),
      by: { type: 'gateway', id },
    });
    return { status: 200, body: { isNew: outcome === 'new', isFull: outcome === 'full' } };
  },
});

const syncFingerprints = defineRoute({
  operationId: 'syncSecretFingerprints',
  summary: 'Get the key of the fingerprints of secrets, and the fingerprints of harmless values',
  method: 'POST',
  path: `${PATH}/fingerprints`,
  callers: ['gateway'],
  repeat: 'safe',
  fencing: 'none',
  body: {
    struct: fields({ version: optional(name('The version that the gateway has.')) }),
    example: { version: '0' },
  },
  answers: [
    {
      status: 200,
      description: 'The result. `harmless` is absent if the gateway has the current version.',
      body: fields({
        key: name('The HMAC key. It must not reach a provider or a log.'),
        version: name('It changes whenever the harmless values do.'),
        harmless: optional(array(name('A fingerprint.'))),
      }),
    },
  ],
  handle: async ({ body }, context) => {
    // The version is read first, so that the list is never older than it.
    const { key, version } = await fingerprintKey(context);
    if (version === body.version) return { status: 200, body: { key, version } };
    const harmless = [...(await context.ask(secretFindings).harmlessFingerprints())];
    return { status: 200, body: { key, version, harmless } };
  },
});

const pages = paging('Findings', BY_KEY);
const LISTS = { open: 'list', hidden: 'listHidden', harmless: 'listHarmless' } as const;

const listFindings = defineRoute({
  operationId: 'listSecretFindings',
  summary: 'List the open findings of secrets; only administrators see those of other users',
  method: 'GET',
  path: PATH,
  callers: ['session', 'admin'],
  query: fields({
    ...pages.query,
    user: optional(userName()),
    state: optional(
      word(
        ['open', 'hidden', 'harmless'],
        '`hidden` lists the secrets that were only hidden, and `harmless` the marked values.',
      ),
    ),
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
    const found = await ask(secretFindings)[LISTS[query.state ?? 'open']](page);
    return { status: 200, info: pages.pageOf(found, limit, ({ id }) => id) };
  },
});

const closeFinding = defineRoute({
  operationId: 'closeSecretFinding',
  summary: 'Close a finding as rotated, or mark its value as harmless; users can for their own',
  method: 'POST',
  path: `${PATH}/{id}/close`,
  callers: ['session', 'admin'],
  sample: SAMPLE,
  repeat: 'safe',
  fencing: 'none',
  pathParameters: fields({ id: findingId }),
  body: {
    struct: fields({
      resolution,
      everyone: optional(yesOrNo('Marks a harmless value for all users. Only for administrators.')),
    }),
    example: { resolution: 'rotated' },
  },
  answers: [
    {
      status: 200,
      description: 'The finding. It has `harmless` if gateways no longer hide or report its value.',
      body: finding,
    },
  ],
  problems: [
    findingProblems.finding_not_found,
    findingProblems.finding_not_markable,
    findingProblems.harmless_values_full,
  ],
  handle: async (call, { ask, findingSeal }) => {
    const { id } = call.path;
    const { resolution, everyone: isForEveryone = false } = call.body;
    const ofUser = onlyUser(call.caller);
    const isHarmless = resolution === 'harmless';
    if (isForEveryone && !isHarmless) {
      throw fieldProblem('body', '/everyone', 'needs the resolution harmless');
    }
    if (isForEveryone && ofUser !== undefined) throw problemError(httpProblems.role_missing);
    if (!isFindingId(id)) throw problemError(findingProblems.finding_not_found);
    const sealed = isHarmless ? await ask(secretFindings).sealedFingerprints(id) : null;
    const fingerprints =
      sealed === null ? undefined : (findingSeal.open(SEAL_PURPOSE, sealed) as Fingerprints);
    const closing = { id, resolution, ofUser, fingerprints, isForEveryone, ...asAdmin(call) };
    return { status: 200, info: await ask(secretFindings).close(closing) };
  },
});

const unmarkValue = defineRoute({
  operationId: 'unmarkHarmlessValue',
  summary: 'Treat a value that was marked as harmless as a secret again; users can for their own',
  method: 'DELETE',
  path: `${PATH}/{id}/harmless`,
  callers: ['session', 'admin'],
  sample: SAMPLE,
  repeat: 'safe',
  fencing: 'none',
  pathParameters: fields({ id: findingId }),
  answers: [{ status: 200, description: 'The finding, with the mark that it had.', body: finding }],
  problems: [findingProblems.finding_not_found],
  handle: async (call, { ask }) => {
    if (!isFindingId(call.path.id)) throw problemError(findingProblems.finding_not_found);
    const input = { ...call.path, ofUser: onlyUser(call.caller), ...asAdmin(call) };
    return { status: 200, info: await ask(secretFindings).unmark(input) };
  },
});

export const findingRoutes = [
  reportFinding,
  syncFingerprints,
  listFindings,
  closeFinding,
  unmarkValue,
];
