/** Serves the web console: one page for all of its URLs, and the assets that the page names. */
import { readdirSync, readFileSync } from 'node:fs';
import { extname } from 'node:path';
import { string } from 'superstruct';
import { HttpProblem } from '#http/problems/problem-details.js';
import { httpProblems } from '#http/problems/problems.js';
import { weightOf } from '#http/request/accept.js';
import { entityTag } from '#http/response/entity-tag.js';
import {
  type Answer,
  defineRoute,
  type RouteContext,
  type RouteInput,
} from '#http/routes/route.js';
import { fields } from '#http/schema/schema.js';
import { programFile } from '#runtime/program-file.js';

/** The Content Security Policy, which allows only the console's own files. */
const POLICY =
  "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
  "base-uri 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; form-action 'self'";
const PAGE = 'index.html';
const MEDIA_TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
};
/** The build stores a copy of each file in these encodings; the first is the smallest. */
const ENCODINGS = [
  ['br', '.br'],
  ['gzip', '.gz'],
] as const;
const HAS_CONTENT_HASH = /-[A-Z0-9]{8}\./;

type Files = ReadonlyMap<string, { readonly bytes: Buffer; readonly tag: string }>;
let files: Files | undefined;

/** Reads all files on first use (under 400 KB), so that the page and its assets always match. */
function consoleFiles(): Files {
  const folder = programFile('apps/console/');
  files ??= new Map(
    readdirSync(folder).map((name) => {
      const bytes = readFileSync(new URL(name, folder));
      return [name, { bytes, tag: entityTag(bytes) }];
    }),
  );
  return files;
}

type AnyCall = Pick<RouteInput<unknown, unknown, unknown, 'accept-encoding'>, 'header'>;

function fileResponse(call: AnyCall, name: string, policy: string): Answer {
  const accepted = call.header('accept-encoding') ?? '';
  const [encoding, suffix = ''] = ENCODINGS.find(([one]) => weightOf(accepted, one) > 0) ?? [];
  const file = consoleFiles().get(name + suffix);
  const mediaType = MEDIA_TYPES[extname(name)];
  if (file === undefined || mediaType === undefined)
    throw new HttpProblem(httpProblems.route_unknown);
  const headers = {
    'content-type': mediaType,
    ...(encoding && { 'content-encoding': encoding }),
    vary: 'accept-encoding',
    'cache-control': HAS_CONTENT_HASH.test(name)
      ? 'public, max-age=31536000, immutable'
      : 'no-cache',
    'content-security-policy': policy,
    'referrer-policy': 'same-origin',
    'x-content-type-options': 'nosniff',
  };
  return { status: 200, headers, body: file.bytes, entityTag: file.tag };
}

async function page(call: AnyCall, { signIn }: RouteContext): Promise<Answer> {
  // Signing out submits a form, and browsers apply `form-action` to its redirect too.
  const provider = await signIn.signOutOrigin();
  return fileResponse(call, PAGE, provider === undefined ? POLICY : `${POLICY} ${provider}`);
}

const STATIC = {
  method: 'GET',
  callers: ['anyone'],
  worksWithoutPolicy: true,
  caching: 'entity-tag',
  readsHeaders: ['accept-encoding'],
} as const;
const PAGE_RESPONSE = {
  status: 200,
  description: 'The page.',
  mediaType: 'text/html',
  body: string(),
};

export const consoleRoutes = [
  defineRoute({
    ...STATIC,
    operationId: 'console',
    summary: 'Open the web console',
    path: '/console',
    answers: [PAGE_RESPONSE],
    handle: page,
  }),
  defineRoute({
    ...STATIC,
    operationId: 'consoleScreen',
    summary: 'Open a screen of the web console; `rest` may contain slashes',
    path: '/console/{rest}',
    pathParameters: fields({ rest: string() }),
    answers: [PAGE_RESPONSE],
    handle: page,
  }),
  defineRoute({
    ...STATIC,
    operationId: 'consoleAsset',
    summary: 'Get a script, style sheet or image of the web console',
    path: '/console/assets/{name}',
    pathParameters: fields({ name: string() }),
    answers: [{ status: 200, description: 'The file.', mediaType: '*/*', body: string() }],
    problems: [httpProblems.route_unknown],
    handle: (call) => fileResponse(call, call.path.name, POLICY),
  }),
];
