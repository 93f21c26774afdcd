/**
 * Decides the repository and client (the origins) that each call is recorded with. Callers report
 * both themselves, and each new value adds rows to the daily totals. So a day admits a limited
 * number of distinct values, and further ones are recorded as `other`.
 */
import { isBilled } from '#client/calls/call-record.js';
import { BoundedCache } from '#runtime/collections/bounded-cache.js';
import type { RecordedCall } from '../contract.js';
import { type CallStore, ORIGINS, type Origin } from '../records/call-store.js';
import { OTHER, type RepositorySettings, recordedRepository } from '../settings.js';
import type { Days } from '../totals/days.js';
import type { SessionRepositories } from './session-repositories.js';

/** Distinct values per day. The lower limit per caller keeps one caller from using them all up. */
const VALUES_MAX = { repository: 1_000, client: 100 };
const CALLER_VALUES_MAX = { repository: 25, client: 10 };
/** The days whose values are cached. A gateway retries records for a week. */
const DAYS_CACHED = 10;
/** A day's combinations of caller, repository and client that are loaded after a restart. */
const LOADED_MAX = 50_000;
/** The sessions whose client is cached: about 2 MB. */
const SESSIONS_CACHED = 10_000;
/** Queries per batch for the earlier client of a session. Further sessions count as new. */
const LOOKUPS_MAX = 20;
/** How many of a session's latest records a lookup reads. Its hooks' and tools' are among them. */
const LOOKUP_RECORDS = 20;
const RESUMED = ' (resumed)';

const callerOf = ({ user = '', agent = '' }: Pick<RecordedCall, 'user' | 'agent'>): string =>
  `${user}\n${agent}`;

/** The values of one day, in total and by caller. */
class DayValues {
  private readonly sets = new Map<string, Set<string>>();

  /** Returns the value, or `OTHER` if it is one too many. */
  admit(origin: Origin, caller: string, value: string): string {
    if (value === OTHER) return value;
    const dayValues = this.setOf(origin);
    const callerValues = this.setOf(`${origin}\n${caller}`);
    const isFull = !dayValues.has(value) && dayValues.size >= VALUES_MAX[origin];
    if (!callerValues.has(value) && (isFull || callerValues.size >= CALLER_VALUES_MAX[origin]))
      return OTHER;
    dayValues.add(value);
    callerValues.add(value);
    return value;
  }

  private setOf(key: string): Set<string> {
    const set = this.sets.get(key) ?? new Set();
    this.sets.set(key, set);
    return set;
  }
}

export class CallOrigins {
  private readonly days = new BoundedCache<string, DayValues>(DAYS_CACHED);
  /** The client that each session was last recorded with. */
  private readonly clients = new BoundedCache<string, string>(SESSIONS_CACHED);

  constructor(
    private readonly store: CallStore,
    private readonly sessions: SessionRepositories,
  ) {}

  /**
   * Returns the records with their final origins. A call without a repository gets that of its
   * session, the client is labeled (`clientOf`), and the daily limits apply to billed calls.
   */
  async resolve(
    records: readonly RecordedCall[],
    settings: RepositorySettings,
    days: Days,
  ): Promise<RecordedCall[]> {
    const unnamed = records.filter(
      (call) => call.kind !== 'hook' && call.client && call.session && !call.repository,
    );
    const sessions = await this.sessions.of(new Set(unnamed.flatMap(({ user }) => user ?? [])));
    const lookups = { left: LOOKUPS_MAX };
    const resolved: RecordedCall[] = [];
    for (const call of records) {
      const { user = '', session = '', client, repository: reported } = call;
      // A hook's client has no prompt cache, and its calls have no cost to attribute.
      if (call.kind === 'hook' || (client === undefined && reported === undefined)) {
        resolved.push(call);
        continue;
      }
      const repository = reported ?? sessions.get(user)?.get(session);
      const named = {
        ...call,
        ...(repository !== undefined && { repository: recordedRepository(repository, settings) }),
        ...(client !== undefined && { client: await this.clientOf(call, client, lookups) }),
      };
      resolved.push(isBilled(call) ? await this.bounded(named, days.at(call.atMs)) : named);
    }
    return resolved;
  }

  /**
   * Returns the client's label, marked as resumed if the session began with another version. An
   * update invalidates the prompt cache of running sessions, so they are reported separately, or
   * every new version would look expensive.
   */
  private async clientOf(
    call: RecordedCall,
    client: string,
    lookups: { left: number },
  ): Promise<string> {
    const { user, agent, session } = call;
    if (session === undefined) return client;
    const key = `${callerOf(call)}\n${session}`;
    let earlier = this.clients.get(key);
    if (earlier === undefined && lookups.left > 0) {
      lookups.left -= 1;
      const query = { filter: { user, agent, session }, sinceMs: 0, limit: LOOKUP_RECORDS };
      const latest = await this.store.calls(query);
      earlier = latest.find((one) => one.client !== undefined && one.client !== OTHER)?.client;
    }
    const label = earlier === undefined || earlier === client ? client : client + RESUMED;
    this.clients.set(key, label);
    return label;
  }

  private async bounded(call: RecordedCall, day: string): Promise<RecordedCall> {
    const values = this.days.get(day) ?? (await this.load(day));
    const kept = { ...call };
    for (const origin of ORIGINS) {
      const value = call[origin];
      if (value !== undefined) kept[origin] = values.admit(origin, callerOf(call), value);
    }
    return kept;
  }

  private async load(day: string): Promise<DayValues> {
    const values = new DayValues();
    const by = ['user', 'agent', ...ORIGINS] as const;
    const rows = await this.store.spend({ from: day, to: day, by, filter: {}, limit: LOADED_MAX });
    for (const { group } of rows) {
      const [user, agent, repository, client] = group;
      const caller = callerOf({ user: user ?? '', agent: agent ?? '' });
      if (repository) values.admit('repository', caller, repository);
      if (client) values.admit('client', caller, client);
    }
    this.days.set(day, values);
    return values;
  }
}
