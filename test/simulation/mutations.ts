/**
 * Mutation tests for the simulation: each removes one safety rule from a copy of the compiled code,
 * and the simulation must then fail. Run `node dist/test/simulation/prove.js`.
 */

/** `find` must occur exactly once in the compiled file. */
export interface Mutation {
  readonly name: string;
  /** Relative to `dist/src`. */
  readonly file: string;
  readonly find: RegExp;
  readonly put: string;
}

const STREAM_ACTOR = 'runtime/streams/stream-handlers.js';
const FOLLOWED_STREAMS = 'runtime/streams/followed-streams.js';
const ACTOR_CELL = 'runtime/actors/actor-cell.js';
const DECIDE = 'actors/devices/decide.js';
const STATE = 'actors/devices/views/state.js';
const BATCH_VALUES = 'storage/writes/batch-values.js';

export const MUTATIONS: readonly Mutation[] = [
  {
    name: 'agents: a workload token is accepted again',
    file: 'actors/agents/replay.js',
    find: /const body = unit\.document\(row\);/,
    put: 'const body = undefined;',
  },
  {
    name: 'agents: a revocation leaves cached results in place',
    file: 'actors/agents/state.js',
    find: /state\.outdated\.addAll\(\);/,
    put: '',
  },
  {
    name: 'cursor: a record that was applied before is applied again',
    file: FOLLOWED_STREAMS,
    find: /if \(record\.id <= \(cursors\[record\.stream\]\?\.id \?\? 0\)\)\s+continue;/,
    put: '',
  },
  {
    name: 'cursor: it moves backwards',
    file: FOLLOWED_STREAMS,
    find: /if \(cursor\.id > \(cursors\[stream\]\?\.id \?\? 0\)\)\s+cursors\[stream\] = cursor;/,
    put: 'cursors[stream] = cursor;',
  },
  {
    name: 'cursor: one for all streams',
    file: FOLLOWED_STREAMS,
    find: /record\.id <= \(cursors\[record\.stream\]\?\.id \?\? 0\)/,
    put: 'record.id <= Math.max(...Object.values(cursors).map(({ id }) => id))',
  },
  {
    name: 'overlay: a decision is applied before its commit',
    file: STREAM_ACTOR,
    find: /return overlay\.changes\(\);/,
    put: `const changes = overlay.changes();
      for (const append of changes.appends ?? []) behavior.apply(this.state, append);
      return changes;`,
  },
  {
    name: 'overlay: a write does not see the KV rows of those before it in its batch',
    file: BATCH_VALUES,
    find: /return this\.entries\.has\(key\) \? [^;]*this\.locked\.kv\.get\(key\);/,
    put: 'return this.locked.kv.get(key);',
  },
  {
    name: 'overlay: a write does not see the changes of those before it in its batch',
    file: 'runtime/collections/overlaid-map.js',
    find: /return this\.changed\.has\(key\) \? [^;]*this\.base\.get\(key\);/,
    put: 'return this.base.get(key);',
  },
  {
    name: 'stale: an authentication is sent however old it is',
    file: 'runtime/streams/freshness.js',
    find: /return freshSinceMs !== 0 && .*;/,
    put: 'return false;',
  },
  {
    name: 'revocations: a later device record undoes one',
    file: STATE,
    find: /state\.byId\.set\(device\.id, device\);/,
    put: 'state.byId.set(device.id, device); state.revocations.delete(device.id);',
  },
  {
    name: 'revocations: they share the record key of their device',
    file: STATE,
    find: /revoked\/\$/,
    put: 'device/$',
  },
  {
    name: 'catch-up: it also serves reads that arrive while it runs',
    file: ACTOR_CELL,
    find: /respondToReads\(batch, startedMs, readMs = startedMs\) \{/,
    put: `respondToReads(early, startedMs, readMs = startedMs) {
      const batch = [...early, ...this.readLane.take(this.bounds.readBatchMax)];`,
  },
  {
    name: 'catch-up: it is skipped if one began in the last 5 ms',
    file: ACTOR_CELL,
    find: /refreshed = this\.handlers\.refresh\(batch\);/,
    put: `const recent = startedMs - (this.refreshedMs ?? -Infinity) < 5;
      if (!recent) this.refreshedMs = startedMs;
      refreshed = recent ? undefined : this.handlers.refresh(batch);`,
  },
  {
    name: 'catch-up: a batch joins the one in flight',
    file: STREAM_ACTOR,
    find: /caughtUp = this\.store\.catchUp\(this\.currentPosition\(\), wanted\);/,
    put: `caughtUp = this.underWay ?? this.store.catchUp(this.currentPosition());
      if (caughtUp instanceof Promise) {
        this.underWay = caughtUp;
        caughtUp.then(() => (this.underWay = undefined), () => (this.underWay = undefined));
      }`,
  },
  {
    name: 'cache: a revocation evicts nothing',
    file: STATE,
    find: /before: state\.byId\.get\(revocation\.id\),/,
    put: '',
  },
  {
    name: 'cache: a kill evicts nothing',
    file: STATE,
    find: /outdateKilled\(state, change\.entry\);/,
    put: ';',
  },
  {
    name: 'cache: a rotation evicts nothing',
    file: STATE,
    find: /outdate\(state, before\);/,
    put: '',
  },
  {
    name: 'cache: a confirmation from another incarnation is accepted',
    file: 'http/forward-auth/credential-cache.js',
    find: /if \(incarnation !== this\.incarnation\) \{/,
    put: 'if (false) {',
  },
  {
    name: 'cache: an expiring credential is cached',
    file: 'actors/devices/actor.js',
    find: /if \(digest !== device\.digest\)/,
    put: 'if (false)',
  },
  {
    name: 'cache: the shared revision is not checked',
    file: 'http/forward-auth/credential-cache.js',
    find: /if \(Atomics\.load\(revision\.word, 0\) !== revision\.value\)\s+return undefined;/,
    put: '',
  },
  {
    name: 'read lease: revocations skip the commit wait',
    file: STREAM_ACTOR,
    find: /if \(!store\.isShared \|\|/,
    put: 'if (true ||',
  },
  {
    name: 'read lease: kills skip the commit wait',
    file: 'actors/kill-list/contract.js',
    find: /kill: write\(\{ operator: true, revokes: true,/,
    put: 'kill: write({ operator: true,',
  },
  {
    name: 'read lease: it starts when the response arrives',
    file: 'http/forward-auth/credential-cache.js',
    find: /this\.leasedUntilMs = freshSinceMs \+ leaseMs;/,
    put: 'this.leasedUntilMs = this.clock.monotonicMs() + leaseMs;',
  },
  {
    name: 'read lease: it never expires',
    file: 'http/forward-auth/credential-cache.js',
    find: /if \(nowMs >= this\.leasedUntilMs\)\s+return false;/,
    put: '',
  },
  {
    name: 'locked read: records of other replicas are applied after deciding',
    file: STREAM_ACTOR,
    find: /this\.streams\(\)\.apply\(locked\.records, [^;]*;([\s\S]*?)return overlay\.changes\(\);/,
    put: '$1this.streams().apply(locked.records, locked.position); return overlay.changes();',
  },
  {
    name: 'locked read: records of other replicas are not applied',
    file: STREAM_ACTOR,
    find: /this\.streams\(\)\.apply\(locked\.records, locked\.position\);/,
    put: '',
  },
  {
    name: 'limiter: each replica has its own allowance',
    file: 'actors/limiter/actor.js',
    find: /const total = totals\.get\(key\);/,
    put: 'const total = undefined;',
  },
  {
    name: 'kills: a first use is confirmed without a recheck under the lock',
    file: DECIDE,
    find: /if \(draft\.isKilled\(device\)\)/,
    put: 'if (false)',
  },
  {
    name: 'voids: one has no effect after the clock was set back',
    file: 'actors/devices/draft.js',
    find: /Math\.max\(this\.nowMs, this\.voidedUpToMs\(user\) \+ 1\)/,
    put: 'Math.max(this.nowMs, this.voidedUpToMs(user))',
  },
  {
    name: 'idempotency: the stored response is ignored',
    file: BATCH_VALUES,
    find: /return storedResponse\(idempotency, .*\);/,
    put: 'return undefined;',
  },
  {
    name: 'rejected writes: one fails its whole batch',
    file: STREAM_ACTOR,
    find: /if \(batch\.length === 1\) \{([\s\S]*?)return \[(toFailure\(.*?)\];/,
    put: '{ $1 return batch.map(() => $2);',
  },
  {
    name: 'audit: a rotation records no event',
    file: DECIDE,
    find: /recordRotation\(draft, input\.caller, .*\);/,
    put: '',
  },
  {
    name: 'audit: only the first event of a batch is kept',
    file: 'storage/writes/unit-of-work.js',
    find: /evidence: this\.evidence\.events,/,
    put: 'evidence: this.evidence.events.slice(0, 1),',
  },
  {
    name: 'audit: a repeated revocation is recorded again',
    file: DECIDE,
    find: /draft\.revocation\(input\.id\) \?\? newRevocation/,
    put: 'newRevocation',
  },
  {
    name: 'operators: they have no reserve',
    file: 'runtime/actors/lane.js',
    find: /\(message\.operator \? operatorReserve : 0\)/,
    put: '0',
  },
  {
    name: 'deadlines: an HTTP thread waits indefinitely',
    file: 'runtime/actors/actor-channel.js',
    find: /if \(group\.message\.deadlineMs \+ EXPIRY_GRACE_MS > nowMs\)/,
    put: 'if (nowMs > 0)',
  },
];
