/**
 * `halod prompt`: the hook that shows budget warnings and other notices when a user sends a prompt.
 * The server writes their text, in `apps/server/self-service/notices.ts`. Only the notices of a
 * stopped server on this machine and of unchecked tool calls are the hook's own.
 *
 * It never blocks a prompt. A background process calls the server, so that not even a hanging name
 * lookup can hold up the client. A response that comes too late is shown with the next prompt.
 */
import { isAbsolute } from 'node:path';
import { type BodyOf, operation } from '#client/api/operations.js';
import { UPDATE_NOTICE } from '#coding-agents/hooks/update-notice.js';
import { CODING_AGENTS, type CodingAgent } from '#coding-agents/names.js';
import type { HookEvent } from '#coding-agents/parts/hook.js';
import { HOOK_PARTS, isFromGuest } from '#coding-agents/registry/hook.js';
import { parseChoice } from '#command-line/options/option-values.js';
import { type Console, printable } from '#command-line/program/console.js';
import { EXIT_DONE } from '#command-line/program/exit-codes.js';
import { parseObject } from '#runtime/json.js';
import { delay } from '#runtime/time/clock.js';
import { HOUR_MS } from '#runtime/time/units.js';
import { withAsciiOutput } from '../ascii-output.js';
import { HookRuns } from '../coverage/hook-runs.js';
import { UnconfinedSessions } from '../coverage/unconfined-sessions.js';
import { deviceOf, type Given, SHARED, stateOf } from '../device-options.js';
import { homeOf } from '../home.js';
import { OutageWarning } from '../hook/outage-warning.js';
import { repositoryName } from '../hook/remote.js';
import { SessionActivity } from '../hook/session-activity.js';
import type { Host } from '../host.js';
import { lacksModelLists } from '../profile/cache.js';
import type { DeviceContext } from '../setup/installations.js';
import { isStoppedHere, START_ADVICE } from '../stopped-server.js';
import { updateAdvice } from '../update/installation.js';
import { startProfileRefresh, startUpkeep } from '../upkeep.js';
import { type Fetched, type Notice, NoticeFiles } from './notice-file.js';

/**
 * How long a prompt waits for notices. It is hardly noticeable, but enough to start a process and
 * call a server on another continent.
 */
const WAIT_MS = 400;
const POLL_MS = 10;
/** How long a response is shown. An older one may describe a limit that has been raised since. */
const USABLE_MS = HOUR_MS;
/** The most notices per prompt, so that they do not crowd out the work. The rest follow later. */
const SHOWN_MAX = 4;
/** The exit code for `needsNoticeAsError`. In any other client, it would block the prompt. */
const EXIT_WARNING = 2;
const SESSION_ID = /^[!-~]{1,128}$/;

export const PROMPT_OPTIONS = [
  {
    name: 'fetch',
    value: 'JSON',
    help: 'Only call the server with this body, and save its notices',
  },
  ...SHARED,
];

export async function promptCommand(
  given: Given,
  console: Console,
  host: Host,
  [word = '']: string[],
): Promise<number> {
  try {
    const client = parseChoice('the client', word, CODING_AGENTS);
    const files = new NoticeFiles(stateOf(given, host), client);
    const body = given.text('fetch');
    if (body === undefined) {
      const text = await noticeText(client, files, given, console, host);
      if (text !== undefined) return show(client, text, withAsciiOutput(console, host.platform));
    } else {
      files.save(await fetchNotices(body, given, console, host));
    }
  } catch (error) {
    console.err(`halod: ${printable((error as Error).message)}\n`);
  }
  return EXIT_DONE;
}

/** Prints the notices, and returns the exit code with which the client shows them. */
function show(client: CodingAgent, text: string, console: Console): number {
  const { noticeOutput, needsNoticeAsError } = HOOK_PARTS[client];
  if (!needsNoticeAsError) {
    console.out(noticeOutput(text));
    return EXIT_DONE;
  }
  console.err(noticeOutput(text));
  return EXIT_WARNING;
}

/**
 * The hook itself. It records the prompt, starts `halod prompt --fetch` in the background, and
 * polls the file in which that process saves the notices, for up to `WAIT_MS`. It then returns the
 * notices that no other session has shown.
 */
async function noticeText(
  client: CodingAgent,
  files: NoticeFiles,
  given: Given,
  console: Console,
  host: Host,
): Promise<string | undefined> {
  const { clock } = host;
  const state = stateOf(given, host);
  const event = await readEvent(host);
  const identity = state.identity();
  if (identity === undefined) return undefined;
  const startedAtMs = clock.wallMs();
  const { session_id: session, cwd } = event;
  const home = homeOf(console.environment);
  const isPath = typeof cwd === 'string' && isAbsolute(cwd);
  const repository = isPath ? repositoryName(cwd, home) : undefined;
  const isSession = typeof session === 'string' && SESSION_ID.test(session);
  if (isSession) await notePrompt(client, event, { state, environment: console.environment, host });
  const body = JSON.stringify({ agent: client, ...(isSession && { session, repository }) });
  const caFile = given.text('ca-file');
  const ca = caFile === undefined ? [] : ['--ca-file', caFile];
  let fetched = files.read();
  const previousFetchAtMs = fetched?.startedAtMs;
  host.startDetached(['prompt', client, '--fetch', body, '--state-dir', state.path, ...ca]);
  // Each notice is shown only once, so it is kept for a session in which the user sees it.
  if (!HOOK_PARTS[client].showsNotices(event, console.environment)) return undefined;
  if (isFromGuest(client, event, console.environment)) return undefined;
  const warning = new OutageWarning(state);
  if (await isStoppedHere(identity.url)) {
    const stopped = printable(`Halos is not running at ${identity.url}: ${START_ADVICE}.`);
    return [stopped, ...linesOf([warning.claimForPrompt()])].join('\n');
  }
  // After a slow call, no prompt waits until one has been quick again.
  const untilMs = clock.monotonicMs() + (fetched?.isSlow ? 0 : WAIT_MS);
  while (fetched?.startedAtMs === previousFetchAtMs && clock.monotonicMs() < untilMs) {
    await delay(clock, POLL_MS);
    fetched = files.read();
  }
  const isUsable = Math.abs(startedAtMs - (fetched?.startedAtMs ?? 0)) <= USABLE_MS;
  const own = fetched?.notices.filter((notice) => (notice.session ?? session) === session);
  const notices = own && isUsable ? claimNotices(files, own, startedAtMs) : [];
  const lines = linesOf([warning.claimForPrompt(), ...notices.map(({ text }) => text)]);
  return lines.length > 0 ? lines.join('\n') : undefined;
}

function linesOf(texts: readonly (string | undefined)[]): string[] {
  return texts.filter((text) => text !== undefined).map((text) => `Halos: ${text}`);
}

/** Records the prompt for the coverage survey and for the session's activity. */
async function notePrompt(
  client: CodingAgent,
  event: HookEvent,
  context: DeviceContext,
): Promise<void> {
  const { state, environment } = context;
  const { timeline } = HOOK_PARTS[client];
  const session = timeline.sessionOf(event, { home: homeOf(environment), environment });
  new HookRuns(state, client).note('prompt');
  // Without a start, the event is from another agent that also runs this hook.
  if (session.start === undefined) return;
  new SessionActivity(state.path, session, timeline).notePrompt();
  await new UnconfinedSessions(client, context).observePrompt(event);
}

/** Returns the notices to show now, and marks them so that no other session shows them. */
function claimNotices(files: NoticeFiles, notices: readonly Notice[], nowMs: number): Notice[] {
  files.forgetExpired(nowMs);
  const claimed: Notice[] = [];
  for (const notice of notices) {
    if (claimed.length < SHOWN_MAX && notice.expiresAtMs > nowMs && files.claim(notice))
      claimed.push(notice);
  }
  return claimed;
}

/** Reads the client's event. It includes the prompt's text, which never leaves this process. */
async function readEvent(host: Host): Promise<Readonly<Record<string, unknown>>> {
  const chunks: Buffer[] = [];
  for await (const chunk of host.input()) chunks.push(Buffer.from(chunk));
  return parseObject(new TextDecoder().decode(Buffer.concat(chunks))) ?? {};
}

/** Calls the server, in the background process. Any failure leaves nothing to show. */
async function fetchNotices(
  body: string,
  given: Given,
  console: Console,
  host: Host,
): Promise<Fetched> {
  const startedAtMs = host.clock.wallMs();
  try {
    const device = await deviceOf(given, console, host);
    // The upkeep fetches changes to the profile, the organization's settings for its agents. The
    // tool hook starts it too, but a conversation may have no tool calls.
    const state = stateOf(given, host);
    if (state.contact(device.identity).hasProfile) startUpkeep(device, state, host);
    // The hook has built this body, and passed it as an argument.
    const sent = (parseObject(body) ?? {}) as BodyOf<'POST /api/v1/hooks/prompts'>;
    const call = operation('POST /api/v1/hooks/prompts', { body: sent });
    const { notices = [], consoleUrl = device.identity.url, modelLists } = await device.call(call);
    // The gateway may deny this prompt's model, so the next session must start on an allowed one.
    if (lacksModelLists(device, state, modelLists)) startProfileRefresh(state, host, device);
    const endingOf = (id: string, path: string | undefined): string => {
      if (path !== undefined) return ` ${consoleUrl}${path}`;
      return id === UPDATE_NOTICE ? ` ${updateAdvice(console.environment, host)}` : '';
    };
    return {
      startedAtMs,
      isSlow: host.clock.wallMs() - startedAtMs > WAIT_MS,
      notices: notices.map(({ id, text, session, path, expiresAt }) => ({
        id,
        session,
        text: printable(text + endingOf(id, path)),
        expiresAtMs: Date.parse(expiresAt),
      })),
    };
  } catch {
    return { startedAtMs, isSlow: true, notices: [] };
  }
}
