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

const STREAM_ACTOR = 'runtime/streams/stream-actor.js';
const FOLLOWED_STREAMS = 'runtime/streams/followed-streams.js';
const ACTOR_CELL = 'runtime/actors/actor-cell.js';
const DECIDE = 'actors/identity/devices/decide.js';
const STATE = 'actors/identity/devices/state.js';
const BATCH_VALUES = 'writes/batch-values.js';

export const MUTATIONS: readonly Mutation[] = [
  {
    name: 'agents: a workload token is accepted again',
    file: 'actors/identity/agents/replay.js',
    find: /const body = unit\.document\(row\);/,
    put: 'const body = undefined;',
  },
  {
    name: 'agents: a revocation leaves cached results in place',
    file: 'actors/identity/agents/state.js',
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
    name: 'overlay: what is decided is applied before its commit',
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
    name: 'stale: an allow leaves however old it is',
    file: 'runtime/streams/freshness.js',
    find: /return freshSinceMs !== 0 && .*;/,
    put: 'return false;',
  },
  {
    name: 'sticky: a later record of the device lifts its revocation',
    file: STATE,
    find: /state\.byId\.set\(device\.id, device\);/,
    put: 'state.byId.set(device.id, device); state.revocations.delete(device.id);',
  },
  {
    name: 'sticky: a revocation has the key of its device',
    file: STATE,
    find: /revoked\/\$/,
    put: 'device/$',
  },
  {
    name: 'catch-up: asks that come during one are answered from it',
    file: ACTOR_CELL,
    find: /answerReads\(batch, startedMs\) \{/,
    put: `answerReads(early, startedMs) {
      const batch = [...early, ...this.readLane.take(this.bounds.readBatchMax)];`,
  },
  {
    name: 'catch-up: one that was begun 5 ms ago is good enough',
    file: ACTOR_CELL,
    find: /refreshed = this\.handlers\.refresh\(batch\);/,
    put: `const recent = startedMs - (this.refreshedMs ?? -Infinity) < 5;
      if (!recent) this.refreshedMs = startedMs;
      refreshed = recent ? undefined : this.handlers.refresh(batch);`,
  },
  {
    name: 'catch-up: a batch joins the one that is under way',
    file: STREAM_ACTOR,
    find: /caughtUp = this\.store\.catchUp\(this\.currentPosition\(\), wanted\);/,
    put: `caughtUp = this.underWay ?? this.store.catchUp(this.currentPosition());
      if (caughtUp instanceof Promise) {
        this.underWay = caughtUp;
        caughtUp.then(() => (this.underWay = undefined), () => (this.underWay = undefined));
      }`,
  },
  {
    name: 'remembered: front threads do not hear of a revocation',
    file: STATE,
    find: /before: state\.byId\.get\(revocation\.id\),/,
    put: '',
  },
  {
    name: 'remembered: front threads do not hear of a kill',
    file: STATE,
    find: /outdateKilled\(state, change\.entry\);/,
    put: ';',
  },
  {
    name: 'remembered: front threads do not hear of a rotation',
    file: STATE,
    find: /outdate\(state, before\);/,
    put: '',
  },
  {
    name: 'remembered: the word of another view counts',
    file: 'http/forward-auth/credential-cache.js',
    find: /if \(view !== this\.view\) \{/,
    put: 'if (false) {',
  },
  {
    name: 'remembered: a credential that is about to end is remembered',
    file: 'actors/identity/devices/actor.js',
    find: /if \(digest !== device\.digest\)/,
    put: 'if (false)',
  },
  {
    name: 'remembered: nobody looks whether anything was written',
    file: 'http/forward-auth/credential-cache.js',
    find: /if \(Atomics\.load\(revision\.word, 0\) !== revision\.value\)\s+return undefined;/,
    put: '',
  },
  {
    name: 'lease: what ends an allow is answered at once',
    file: STREAM_ACTOR,
    find: /if \(!store\.isShared \|\|/,
    put: 'if (true ||',
  },
  {
    name: 'lease: a kill does not wait for it to end',
    file: 'actors/control/kill-list/contract.js',
    find: /kill: write\(\{ operator: true, revokes: true \}\)/,
    put: 'kill: write({ operator: true })',
  },
  {
    name: 'lease: it counts from when the answer came',
    file: 'http/forward-auth/credential-cache.js',
    find: /this\.leasedUntilMs = freshSinceMs \+ leaseMs;/,
    put: 'this.leasedUntilMs = this.clock.monotonicMs() + leaseMs;',
  },
  {
    name: 'lease: it is held while the clock goes on',
    file: 'http/forward-auth/credential-cache.js',
    find: /if \(nowMs >= this\.leasedUntilMs\)\s+return false;/,
    put: '',
  },
  {
    name: 'locked read: what others committed is applied after deciding',
    file: STREAM_ACTOR,
    find: /this\.streams\(\)\.apply\(locked\.records, [^;]*;([\s\S]*?)return overlay\.changes\(\);/,
    put: '$1this.streams().apply(locked.records, locked.position); return overlay.changes();',
  },
  {
    name: 'locked read: what others committed is not applied',
    file: STREAM_ACTOR,
    find: /this\.streams\(\)\.apply\(locked\.records, locked\.position\);/,
    put: '',
  },
  {
    name: 'limiter: each replica grants a budget of its own',
    file: 'actors/replicas/limiter/actor.js',
    find: /const total = totals\.get\(key\);/,
    put: 'const total = undefined;',
  },
  {
    name: 'kills: a first use is confirmed without asking again under the lock',
    file: DECIDE,
    find: /if \(draft\.isKilled\(device\)\)/,
    put: 'if (false)',
  },
  {
    name: 'voids: one after the clock was set back moves nothing',
    file: 'actors/identity/devices/draft.js',
    find: /Math\.max\(this\.nowMs, this\.voidedUpToMs\(user\) \+ 1\)/,
    put: 'Math.max(this.nowMs, this.voidedUpToMs(user))',
  },
  {
    name: 'idempotency: what a key was answered is forgotten',
    file: BATCH_VALUES,
    find: /return storedAnswer\(idempotency, .*\);/,
    put: 'return undefined;',
  },
  {
    name: 'refused writes: the whole batch fails for one',
    file: STREAM_ACTOR,
    find: /if \(batch\.length === 1\) \{([\s\S]*?)return \[(toFailure\(.*?)\];/,
    put: '{ $1 return batch.map(() => $2);',
  },
  {
    name: 'evidence: a rotation leaves none',
    file: DECIDE,
    find: /recordRotation\(draft, input\.caller, .*\);/,
    put: '',
  },
  {
    name: 'evidence: of a batch only the first is kept',
    file: 'writes/unit-of-work.js',
    find: /evidence: this\.evidence\.events,/,
    put: 'evidence: this.evidence.events.slice(0, 1),',
  },
  {
    name: 'evidence: of a write that changes nothing',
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
    name: 'deadlines: a front thread waits for ever',
    file: 'runtime/actors/actor-channel.js',
    find: /if \(group\.message\.deadlineMs \+ EXPIRY_GRACE_MS > nowMs\)/,
    put: 'if (nowMs > 0)',
  },
];
