/**
 * Runs commands such as `halo check` without a server. It opens storage directly, and runs the
 * production actors in this process for the duration of one command. On PostgreSQL a server may run
 * concurrently, but a running server has exclusive use of its data directory. Its audit events are
 * first stored in an outbox. Before it exits, the command tries to "chain" them, which is to append
 * them to the signed audit log.
 */

import { requirePublished } from '#actors/audit-chain/verification/published.js';
import { drainWaiting, settle } from '#actors/audit-chain/writing/settle.js';
import { decisionsActor } from '#actors/decisions/actor.js';
import type { Done, WithDecisions } from '#actors/decisions/commands.js';
import type { PolicyFacts } from '#actors/decisions/contract.js';
import { devicesActor } from '#actors/devices/actor.js';
import { devices } from '#actors/devices/contract.js';
import { fleetActor } from '#actors/fleet/actor.js';
import { fleet } from '#actors/fleet/contract.js';
import { type ThreadEvidence, threadEvidence } from '#apps/server/audit/thread-recorder.js';
import { CHECK_MAX_MS, PolicyWatch, policyPool } from '#apps/server/policy/policy-watch.js';
import { readText, whyUnreadable } from '#command-line/files/private-file.js';
import { systemUser } from '#command-line/files/system-user.js';
import { checkpointFileOf } from '#command-line/options/data-location.js';
import { printable } from '#command-line/program/console.js';
import { packageVersion } from '#command-line/program/version.js';
import type { CheckedPolicy } from '#policy/validation/check-policy.js';
import type { ActorDefinition } from '#runtime/actors/actor.js';
import { ActorHost } from '#runtime/actors/actor-host.js';
import type { ActorRef } from '#runtime/actors/ask.js';
import { type Ask, actorClients } from '#runtime/actors/contract.js';
import { CodedError, toFailure } from '#runtime/failure.js';
import { silentLog } from '#runtime/log/log.js';
import { systemRandom } from '#runtime/random.js';
import { delay, systemClock } from '#runtime/time/clock.js';
import { openData } from '#startup/open-data.js';
import { requireKey } from '#storage/chain-linker.js';
import { AcceptedSettings } from '#storage/writes/accepted-settings.js';
import { sharedEvidenceNumbers } from '#storage/writes/audit-counters.js';

/** The time for validating the policy, as in a server, and recording it in the audit log. */
const POLICY_WAIT_MAX_MS = CHECK_MAX_MS + 10_000;
const POLICY_POLL_MS = 20;

/**
 * Opens storage and the actors, runs `work`, appends the audit events whose refs it returns, and
 * closes everything. Rejects with a `CodedError`.
 */
export const withDecisions: WithDecisions = async (location, output, work) => {
  const { where, signingKeyFile, policyDir } = location;
  const name = systemUser();
  const evidence = await commandEvidence(signingKeyFile, checkpointFileOf(where, signingKeyFile));
  const opened = await openData(where, evidence);
  const policy = watchPolicy(policyDir);
  const environment = {
    ...policy,
    store: opened.store,
    clock: systemClock,
    random: systemRandom,
    log: silentLog,
    evidence: evidence.recorder,
    chaining: evidence.chaining,
  };
  const hostOf = (definition: ActorDefinition): ActorHost =>
    new ActorHost([definition], { ...environment, onExhausted: () => undefined });
  const decisionsHost = hostOf(decisionsActor(environment));
  const devicesHost = hostOf(devicesActor(environment));
  const ask: Ask = actorClients((name) => {
    if (name === fleet.name) return lazyActor(fleetHost, name);
    return name === devices.name ? lazyActor(devicesHost, name) : decisionsHost.localRef(name);
  });
  const fleetHost = hostOf(fleetActor({ ...environment, ask }));
  const chain = opened.store.evidence;
  const { keyring, published, allow } = evidence.chaining;
  const decide = async (): Promise<Done> => {
    if (policyDir !== undefined) await waitForPolicy(decisionsHost);
    // A mandate's audience is the chain ID, which exists only after the first record.
    if ((await chain.head()).seq < 0)
      await requirePublished(chain, published)
        .then(() => drainWaiting(chain))
        .catch(() => undefined);
    return work(ask, { type: 'admin', id: name });
  };
  try {
    await requireKey(chain, keyring);
    if (chain.mode === 'direct') await requirePublished(chain, published);
    allow(true);
    await decisionsHost.open();
    const { refs, shown } = await decide().catch(async (error: unknown) => {
      // The command failed, but the policy's audit events must still be appended.
      await requirePublished(chain, published)
        .then(() => drainWaiting(chain))
        .catch(() => undefined);
      throw error;
    });
    // The decision stands even if appending fails, and it may have consumed an approval.
    const isChained = await requirePublished(chain, published)
      .then(() => settle(chain, refs, systemClock))
      .catch((error: unknown) => {
        const why = error instanceof Error ? error.message : 'unknown';
        output.err(`halo: recorded but not yet chained: ${printable(why)}\n`);
        return false;
      });
    return shown(!isChained);
  } finally {
    await decisionsHost.close();
    await devicesHost.close();
    await fleetHost.close();
    await environment.policySource?.close();
    await opened.close();
    await evidence.close();
  }
};

/** Starts loading the policy. The returned `settings` are filled in when it becomes active. */
function watchPolicy(policyDir: string | undefined) {
  const settings = new AcceptedSettings();
  const acceptSettings = ({ digest, ready }: CheckedPolicy): void =>
    settings.accept({ digest, files: ready?.settings ?? {} });
  const policySource =
    policyDir === undefined
      ? undefined
      : new PolicyWatch(policyDir, systemClock, policyPool(), silentLog, {
          last: undefined,
          retain: acceptSettings,
        });
  return { settings, policySource };
}

/** Opens the actor on its first call, because it loads all of its data and few commands need it. */
function lazyActor(host: ActorHost, actor: string): ActorRef {
  let opened: Promise<void> | undefined;
  return {
    ask: (kind, payload, sink, options) => {
      opened ??= host.open();
      opened.then(
        () => host.localRef(actor).ask(kind, payload, sink, options),
        (error: unknown) => sink.answered(toFailure(error), 0),
      );
    },
  };
}

/** The same signing key and checkpoint file that a server on this storage uses. */
export interface CommandEvidence extends ThreadEvidence {
  readonly signingKeyPem: string;
}

export async function commandEvidence(
  signingKeyFile: string,
  checkpointFile: string,
): Promise<CommandEvidence> {
  const signingKeyPem = await readText(signingKeyFile).catch((error: unknown) => {
    const message = `cannot read a signing key from ${signingKeyFile} (${whyUnreadable(error)})`;
    throw new CodedError('signing_key_missing', message);
  });
  return evidenceWithKeys(signingKeyPem, checkpointFile);
}

export function evidenceWithKeys(signingKeyPem: string, checkpointFile: string): CommandEvidence {
  const data = {
    signingKeyPem,
    checkpointFile,
    shared: sharedEvidenceNumbers(),
    replica: { id: `command of ${systemUser()}`, version: packageVersion() },
  };
  const evidence = threadEvidence(data, { clock: systemClock, random: systemRandom });
  return { ...evidence, signingKeyPem };
}

async function waitForPolicy(host: ActorHost): Promise<void> {
  const untilMs = systemClock.monotonicMs() + POLICY_WAIT_MAX_MS;
  while (systemClock.monotonicMs() < untilMs) {
    const { digest, issues } = (host.snapshots()[0]?.facts ?? {}) as Partial<PolicyFacts>;
    if (typeof digest === 'string') return;
    const [issue] = issues ?? [];
    if (issue !== undefined) {
      // An unreadable directory has no line or column to report.
      const place = issue.file === '.' ? '' : `${issue.file}:${issue.line}:${issue.column}: `;
      throw new CodedError('policy_refused', `${place}${issue.message}`);
    }
    await delay(systemClock, POLICY_POLL_MS);
  }
  throw new CodedError('policy_unreadable', 'timed out reading and recording the policy');
}
