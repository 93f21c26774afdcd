/**
 * `halod hook`: decides one tool call of a coding agent. It reads the event from standard input,
 * derives the call's actions (`event.ts`), sends them to the server, waits for an approver if the
 * policy requires one, and prints the decision in the agent's format.
 *
 * Clients run the tool if their hook crashes or times out, so every step has a deadline, and a
 * failure blocks the call. The exceptions are an outage after the server has sent
 * `onOutage: allow`, and an unreadable event in observe mode. In enforce mode, a call that an
 * outage allows is counted for the device's next report, and the user gets a warning.
 *
 * The "client" is the coding agent, and the "caller" is the identity with which the hook calls the
 * server: the enrolled device, or a CI job. In observe mode, the server records what the policy
 * would deny, and enforces only kills. This code runs either in the hook's own process or in a
 * resident process, a background `halod` to which hooks hand their calls to save startup time.
 */

import { opendirSync } from 'node:fs';
import {
  type HookResult,
  PLACEHOLDER,
  type Reason,
  reasonFrom,
  reasonOf,
  responseOf,
} from '#actors/decisions/hooks/responses.js';
import { operation } from '#client/api/operations.js';
import { UnusableCall } from '#coding-agents/hooks/actions.js';
import { unreadableCall } from '#coding-agents/hooks/event-fields.js';
import {
  guardsByContent,
  guardTagOf,
  hasPlaceholder,
  mayHavePlaceholder,
} from '#coding-agents/hooks/secret-placeholder.js';
import { SENDER_HEADER } from '#coding-agents/hooks/sender.js';
import type { CodingAgent } from '#coding-agents/names.js';
import { HOOK_PARTS, isFromGuest } from '#coding-agents/registry/hook.js';
import { type Console, printable } from '#command-line/program/console.js';
import { parseObject } from '#runtime/json.js';
import { HookRuns } from '../coverage/hook-runs.js';
import { homeOf } from '../home.js';
import type { Host } from '../host.js';
import { noteCall } from '../job/journal.js';
import {
  CallError,
  ForeignResponse,
  isOutage,
  isRejected,
  newWrite,
  SIGN_IN_REQUIRED,
} from '../server-client.js';
import { decideOnce } from '../shared-decision.js';
import type { StateDirectory } from '../state.js';
import { startUpkeep } from '../upkeep.js';
import { ApprovalWait } from './approval-wait.js';
import { block, EXIT_BLOCKED } from './block.js';
import { look, watchDeniedReads } from './denied-reads.js';
import { analyzeEvent, type HookBody, parseEvent, readEvent } from './event.js';
import type { EventSource } from './gateway-route.js';
import { type HookCaller, isDevice } from './hook-caller.js';
import { HookRequests, InterceptedCall } from './outage.js';
import { OutageWarning } from './outage-warning.js';
import { startProbe } from './probe.js';
import { SecretGuard } from './secrets/guard.js';
import { SeenKills } from './seen-kills.js';
import { UncheckedCallLog } from './unchecked-calls.js';

/** How long the event may take to arrive. Clients write all of it immediately. */
const INPUT_MS_MAX = 10_000;
/** A failure after this long is not retried. That leaves time for three attempts that time out. */
const RETRIES_MS = 20_000;
/**
 * The deadline of the whole hook. It is longer than the longest wait for an approver, and shorter
 * than any timeout that setup writes. Each step has its own deadline, but two waits in a row could
 * exceed the client's.
 */
const HOOK_MS_MAX = 570_000;
const DECISIONS: readonly unknown[] = ['allow', 'confirm', 'needs_approval', 'deny'];

type WaitListener = (result: HookResult) => void;

export interface HookOptions {
  readonly client: CodingAgent;
  /** How long to wait for an approver. */
  readonly waitMs: number;
  readonly gatewayServers: readonly string[];
  readonly state: StateDirectory;
  readonly caller: () => Promise<HookCaller>;
  readonly job?: EventSource['job'];
}

/** Runs the hook, and returns its exit code. Never rejects. */
export async function runHook(options: HookOptions, console: Console, host: Host): Promise<number> {
  const hookPart = HOOK_PARTS[options.client];
  let received = '';
  const noteInJobJournal = (result: HookResult | Reason): void => {
    if (options.job?.folder) noteCall(options.job.folder, received, result, host.clock.wallMs());
  };
  const fail = (error: Error): number => {
    const reason = reasonOfFailure(error);
    noteInJobJournal(reason);
    return block(options.client, reason, console, host.platform);
  };
  const giveUp = (): void => host.exit(fail(new Error('it took too long. Try it again.')));
  const deadline = host.clock.schedule(giveUp, HOOK_MS_MAX - (host.begunAgoMs ?? 0));
  try {
    const { environment } = console;
    const home = homeOf(environment);
    const source = { ...options, home, environment, directory: host.directory };
    const event = eventText(host).then((text) => {
      received = text;
      return text;
    });
    const onWait = (pending: HookResult): void => {
      // The hook can be killed while it waits.
      noteInJobJournal(pending);
      const { link } = pending;
      const text = `Halos is waiting for an approver${link ? ` (${link})` : ''}`;
      if (hookPart.progressOutput !== undefined)
        console.out(hookPart.progressOutput(printable(text)));
    };
    const result = await decideEvent(event, source, host, onWait).catch((error: unknown) => {
      const isUnusable = error instanceof UnusableCall || isRejected(error, 'validation_failed');
      if (!isUnusable) throw error;
      return decideUnreadable(error, source, host);
    });
    noteInJobJournal(result);
    if (result.isUnchecked) warnOfOutage(received, source, console, host);
    const response = responseOf(hookPart, result);
    if (response !== '') console.out(response);
    if (response === '') return 0;
    const parsed = parseObject(received.trim()) ?? {};
    if (!hookPart.needsExitCode?.(parsed, host.platform, result.decision === 'confirm')) return 0;
    console.err(`${reasonOf(result).text}\n`);
    return EXIT_BLOCKED;
  } catch (error) {
    return fail(error as Error);
  } finally {
    deadline.cancel();
  }
}

/**
 * Warns the user that the call runs unchecked. The output has no decision, so the agent's own
 * permission prompt still applies. A job has no user, and `halod finish` counts its calls instead.
 */
function warnOfOutage(
  eventText: string,
  { client, state, job }: HookOptions,
  console: Console,
  host: Host,
): void {
  if (job !== undefined || state.isObserving) return;
  const { environment } = console;
  const hookPart = HOOK_PARTS[client];
  const event = parseObject(eventText.trim()) ?? {};
  const isVisible =
    !isFromGuest(client, event, environment) &&
    hookPart.showsCallNotices?.(event, environment) === true;
  const warning = new OutageWarning(state).claimForCall(isVisible, host.clock.wallMs());
  if (warning !== undefined) console.out(hookPart.noticeOutput(warning));
}

/**
 * Decides a readable event: checks it for the placeholder of a hidden secret, builds the request,
 * and sends it. `decideOnce` lets several hooks that run for the same tool call share one decision.
 */
async function decideEvent(
  arriving: Promise<string>,
  source: HookOptions & EventSource,
  host: Host,
  onWait: WaitListener,
): Promise<HookResult> {
  const event = await arriving;
  if (await hasOwnPlaceholder(event, source)) return PLACEHOLDER;
  const wasDenied = watchDeniedReads();
  const sent = parseEvent(event, source);
  const { body, changes } = await analyzeEvent(sent, source);
  const guard = new SecretGuard(body, changes, source.state);
  await guard.inspect();
  if (host.handBack !== undefined) {
    // This is a resident process. Another session may have started it inside a sandbox, which also
    // restricts the Git that it runs. If a read was denied, the facts can be wrong, so the call
    // goes back to the hook's own process.
    look(() => opendirSync(body.directory).closeSync());
    if (wasDenied()) host.handBack();
  }
  const caller = await source.caller();
  // Another program's event does not show that this agent runs its hook.
  const isOwnEvent = sent.adapter === source.client && sent.sender === undefined;
  if (isOwnEvent) new HookRuns(source.state, source.client).note('tool', sent.major);
  if (isDevice(caller)) startUpkeep(caller, source.state, host);
  const hook = new Hook(body, caller, source.state, host, guard);
  // A job and a device on one machine have different rules and kills, so they share no result.
  const comparedBody = isDevice(caller) ? body : { job: body };
  const call = { event, id: sent.callId, body: comparedBody, command: host.args };
  const decided = await decideOnce(call, source.state, host, () =>
    hook.decide(source.waitMs, event, onWait),
  );
  const mayHide = async (): Promise<boolean> => {
    if (!isDevice(caller)) return guardsByContent((await caller.guardedToken()) ?? '');
    const isDeclared = host.clock.wallMs() < source.state.contentGuardUntilMs(body.agent);
    return isDeclared || guardsByContent(source.state.savedToken(body.agent) ?? '');
  };
  const marked = isDevice(caller) ? decided : { isInJob: true, ...decided };
  const result = await guard.apply(marked, mayHide);
  if (result.decision === 'allow' || result.decision === 'confirm') sent.authorship.noteCall(body);
  return result;
}

/**
 * The guard: detects a placeholder that the gateway has put in place of a hidden secret. It
 * searches the whole event as text, so that it also covers an event of an unknown form.
 */
async function hasOwnPlaceholder(event: string, source: HookOptions): Promise<boolean> {
  if (!mayHavePlaceholder(event)) return false;
  const caller = await source.caller();
  return hasPlaceholder(event, guardTagOf(isDevice(caller) ? caller.identity.url : caller.url));
}

/**
 * Decides an event that the hook or the server cannot interpret, as when another client runs this
 * hook with events of its own. Observe mode blocks it only for a kill or a revocation. Enforce mode
 * rejects with `cause`.
 */
async function decideUnreadable(
  cause: Error,
  source: HookOptions & EventSource,
  host: Host,
): Promise<HookResult> {
  const { state, client, home } = source;
  const caller = await source.caller().catch(() => Promise.reject(cause));
  const allowsOutage = mayRunUnchecked({ agent: client }, state, host);
  const requests = new HookRequests(caller, state, host);
  const hook = new Hook(unreadableCall(client, home), caller, state, host, undefined, requests);
  try {
    const { mode } = await requests.call(operation('GET /api/v1/hooks'), allowsOutage);
    if (mode !== 'observe') throw cause;
  } catch (error) {
    if (isDeviceRejected(error)) state.allowsDuringOutage = false;
    if (isOutage(error) && allowsOutage) return hook.allowUnchecked();
    throw isDeviceRejected(error) ? error : cause;
  }
  const result = await hook.decide(0);
  // The mode can have changed in the meantime.
  if (result.decision !== 'deny' && result.onOutage !== undefined && !result.observed) throw cause;
  return result;
}

/**
 * Whether this call may run if the server is unavailable. Never for a call that a resident process
 * began and then gave up (`begunAgoMs`), because the server may already have denied that attempt.
 */
function mayRunUnchecked(
  call: HookBody | Pick<HookBody, 'agent'>,
  state: StateDirectory,
  host: Host,
): boolean {
  return host.begunAgoMs === undefined && new SeenKills(state).allowsDuringOutage(call);
}

function isDeviceRejected(error: unknown): boolean {
  return error instanceof CallError && error.code.startsWith('device_');
}

function reasonOfFailure(error: Error): Reason {
  if (!isRejected(error, SIGN_IN_REQUIRED)) return reasonFrom([explanationOf(error)]);
  const instruction = 'Show the user this link; do not open it.';
  return reasonFrom([`Halos denied this call: ${error.message}.`], [instruction]);
}

function explanationOf(error: Error): string {
  if (isOutage(error)) {
    return (
      `Halos blocked this call, because Halos is unavailable: ${error.message}. ` +
      'Tell the user to try again later, or to run `halod status`.'
    );
  }
  if (error instanceof InterceptedCall) {
    return (
      'Halos blocked this call, because a firewall or proxy kept it from being checked: ' +
      `${error.message}. Tell the user to send this to their Halos administrator.`
    );
  }
  if (isRejected(error, 'device_killed', 'device_revoked')) {
    return `Halos denied this call: ${error.message}. Tell the user to run \`halod status\`.`;
  }
  if (isRejected(error, 'agent_killed', 'agent_token_revoked', 'exchange_rejected')) {
    return `Halos denied this call: ${error.message}. Stop, and report this in the job’s output.`;
  }
  const why = error instanceof UnusableCall ? 'cannot evaluate' : 'could not check';
  return `Halos blocked this call, which it ${why}: ${error.message}`;
}

/** Ends the retries of a call that may run unchecked. */
class AllowedOutage extends Error {}

async function eventText(host: Host): Promise<string> {
  const input = host.input() as NodeJS.ReadableStream & { destroy(error: Error): void };
  const late = (): void => input.destroy(new UnusableCall('no event arrived on standard input'));
  const timer = host.clock.schedule(late, INPUT_MS_MAX);
  return readEvent(input).finally(() => timer.cancel());
}

/** Sends one tool call to the server, with retries, and waits for its approval. */
class Hook {
  constructor(
    private readonly body: HookBody,
    private readonly caller: HookCaller,
    private readonly state: StateDirectory,
    private readonly host: Host,
    private readonly guard?: SecretGuard,
    private readonly requests = new HookRequests(caller, state, host),
  ) {}

  async decide(waitMs: number, event = '', onWait?: WaitListener): Promise<HookResult> {
    const startMs = this.host.clock.monotonicMs();
    const deadlineMs = startMs + waitMs;
    // Before the first call, so that a signal during it cannot leave a request behind.
    const stop = waitMs > 0 ? this.host.stopSignal() : undefined;
    const allowsOutage = mayRunUnchecked(this.body, this.state, this.host);
    let result: HookResult;
    try {
      result = await this.send(deadlineMs, allowsOutage);
    } catch (error) {
      const isDown = error instanceof AllowedOutage || isOutage(error);
      if (isDown && allowsOutage) return this.allowUnchecked();
      throw error;
    }
    if (result.decision !== 'needs_approval' || stop === undefined) return result;
    onWait?.(result);
    // From here on an outage blocks the call, which is known to need approval.
    const call = { client: this.body.agent, event, stop, deadlineMs };
    const wait = new ApprovalWait(call, this.caller, this.state, this.host);
    return wait.run(result, () => this.send(deadlineMs));
  }

  /** Allows the call because of an outage. After a timeout, the probe checks whether that lasts. */
  allowUnchecked(): HookResult {
    const { body, caller, state, host } = this;
    if (this.requests.hasTimedOut) startProbe(body.agent, caller, state, host);
    // A call that only a gateway decides has nothing for the server to check. If it has SQL, the
    // hook sends its arguments, and the server does check those.
    const isEmpty = body.actions.length === 0 && Object.keys(body.arguments).length === 0;
    if (isEmpty) return { decision: 'allow' };
    if (isDevice(caller) && !state.isObserving) {
      new UncheckedCallLog(state, caller.identity).add(host.clock.wallMs());
    }
    return { decision: 'allow', isUnchecked: true };
  }

  /**
   * Sends the call, and saves what the response means for a later outage. A call that an outage
   * would allow gets only its quick attempts, and waits for no restart.
   */
  private async send(deadlineMs: number, allowsOutage = false): Promise<HookResult> {
    const { caller, state, requests } = this;
    const leftMs = Math.max(deadlineMs - this.host.clock.monotonicMs(), 0);
    const fullBody = isDevice(caller)
      ? this.body
      : { ...this.body, waitSeconds: Math.round(leftMs / 1_000) };
    // All attempts share the ID, so that they use one approval. A proxy could drop a header.
    const id = newWrite(this.host).key;
    const post = async ({ sender, replaces, ...body }: HookBody) => {
      const query = { id, replaces: replaces?.join('.'), ...this.guard?.query };
      const headers = sender === undefined ? {} : { [SENDER_HEADER]: sender };
      const call = operation('POST /api/v1/hooks/calls', { query, body });
      const result = await requests.call({ ...call, headers }, allowsOutage);
      if (DECISIONS.includes(result.decision)) return result;
      throw new ForeignResponse('the server returned no decision', 200);
    };
    const attempt = () =>
      post(fullBody).catch(async (error: CallError) => {
        if (await requests.isIntercepted(error)) throw new InterceptedCall(error);
        throw allowsOutage && isOutage(error) ? new AllowedOutage() : error;
      });
    try {
      const result = await caller.client.retrying(attempt, RETRIES_MS);
      new OutageWarning(state).endOutage();
      await this.guard?.learnFormats(result);
      // A call without actions has no `onOutage`, because the server does not evaluate it.
      if (result.onOutage === undefined) return result;
      new SeenKills(state).onDecision(this.body, result.reasons ?? []);
      state.saveOutageSettings(result.onOutage, result.observed !== undefined);
      return result;
    } catch (error) {
      // A killed or revoked device must not regain access by going offline.
      if (isDeviceRejected(error)) state.allowsDuringOutage = false;
      throw error;
    }
  }
}
