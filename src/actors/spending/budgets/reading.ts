/** Read-only budget queries. Queries in one event-loop iteration share a single read. */

import type { AnswerOf } from '../../../runtime/actors/contract.js';
import type { ReadView } from '../../../runtime/streams/stream-behavior.js';
import { type DocumentKey, documentName, type Store } from '../../../storage/store.js';
import type { StorageTypes } from '../../../writes/storage-types.js';
import type {
  BudgetAmount,
  BudgetSubject,
  BudgetSummary,
  BudgetView,
  budgets,
  CheckedBudget,
  ListSubjects,
  RankSubjects,
  ReadHistory,
  SubjectView,
} from './contract.js';
import { found, type KnownBudgets } from './draft.js';
import { historyZone, readHistory } from './history.js';
import { rollingMs } from './periods.js';
import { Rankings } from './ranking.js';
import type { Budget } from './settings.js';
import { type BudgetUse, Use, useKey } from './state.js';

type View = Omit<ReadView<StorageTypes>, 'position'>;

/** Reads documents; those that are asked for in one turn with one statement. */
export class SharedReads {
  private wanted = new Map<string, DocumentKey>();
  private reading: Promise<ReadonlyMap<string, string>> | undefined;

  constructor(private readonly store: Pick<Store, 'documents'>) {}

  /** What `look` makes of the body, which is undefined where there is none. */
  with<Seen>(key: DocumentKey, look: (body: string | undefined) => Seen): Promise<Seen> {
    const name = documentName(key);
    this.wanted.set(name, key);
    this.reading ??= this.read();
    return this.reading.then((bodies) => look(bodies.get(name)));
  }

  private async read(): Promise<ReadonlyMap<string, string>> {
    // Whoever asks in this turn comes before this goes on.
    await undefined;
    const keys = [...this.wanted.values()];
    this.wanted = new Map();
    this.reading = undefined;
    const documents = await this.store.documents(keys);
    return new Map(documents.map((one) => [documentName(one), one.body]));
  }
}

/** The reads of the budgets actor. */
export class BudgetReader {
  private readonly reads: SharedReads;
  private readonly rankings: Rankings;

  constructor(
    private readonly store: Store,
    private readonly known: () => KnownBudgets,
  ) {
    this.reads = new SharedReads(store);
    this.rankings = new Rankings(store);
  }

  check(asked: BudgetAmount, view: View): CheckedBudget | Promise<CheckedBudget> {
    return this.look(asked, view, (use, { unit, period }) => {
      const { limit, used, resetAtMs } = use.standing();
      const allowed = use.fits(asked.amount);
      const length = rollingMs({ period }) ?? null;
      return { allowed, atMs: view.storeTimeMs, unit, rollingMs: length, limit, used, resetAtMs };
    });
  }

  explain(asked: BudgetSubject, view: View): SubjectView | Promise<SubjectView> {
    return this.look(asked, view, (use) => use.view());
  }

  list(): readonly BudgetView[] {
    return [...this.known().values()].map(budgetView);
  }

  /** By the order of their names. */
  async subjects(asked: ListSubjects, nowMs: number): Promise<readonly SubjectView[]> {
    const { budget } = found(this.known(), { budget: asked.budget, subject: '' });
    const { kind } = useKey(budget.name, '');
    const documents = await this.store.listDocuments(kind, asked.after, asked.limit);
    return documents.map(({ id, body }) => new Use(id, body, nowMs).of(budget).view());
  }

  async subjectNames({ budget, after, limit }: ListSubjects): Promise<readonly string[]> {
    const documents = await this.store.listDocuments(useKey(budget, '').kind, after, limit);
    return documents.map(({ id }) => id);
  }

  async findSubjects(
    asked: ListSubjects & { prefix: string },
    nowMs: number,
  ): Promise<readonly SubjectView[]> {
    const { prefix, after, limit } = asked;
    const { budget } = found(this.known(), { budget: asked.budget, subject: '' });
    const key = useKey(budget.name, prefix);
    const exact = after === '' ? await this.store.documents([key]) : [];
    const longer = await this.store.listDocuments(key.kind, after || prefix, limit);
    return [...exact, ...longer.filter(({ id }) => id.startsWith(prefix))]
      .slice(0, limit)
      .map(({ id, body }) => new Use(id, body, nowMs).of(budget).view());
  }

  async ranked(asked: RankSubjects, view: View): Promise<AnswerOf<typeof budgets, 'ranked'>> {
    const { budget } = found(this.known(), { budget: asked.budget, subject: '' });
    const page = await this.rankings.page(budget, asked, view.storeTimeMs);
    return Promise.all(
      page.map(({ subject, used }) =>
        this.reads.with(useKey(budget.name, subject), (body) => ({
          ...new Use(subject, body, view.storeTimeMs).of(budget).view(),
          rankedAs: used,
        })),
      ),
    );
  }

  async summaries(nowMs: number): Promise<readonly BudgetSummary[]> {
    const all: BudgetSummary[] = [];
    for (const budget of this.known().values()) {
      all.push({ budget: budgetView(budget), ...(await this.rankings.summary(budget, nowMs)) });
    }
    return all;
  }

  async history(asked: ReadHistory, nowMs: number): Promise<AnswerOf<typeof budgets, 'history'>> {
    const { budget, subject } = found(this.known(), { ...asked, subject: asked.subject ?? '' });
    const only = asked.subject === undefined ? {} : { subject };
    const days = await readHistory(this.store, budget, { ...asked, ...only }, nowMs);
    return { budget: budgetView(budget), zone: historyZone(budget), ...only, days };
  }

  /** Throws `budget_unknown`. */
  private look<Seen>(
    asked: BudgetSubject,
    { storeTimeMs, documents }: View,
    see: (use: BudgetUse, budget: Budget) => Seen,
  ): Seen | Promise<Seen> {
    const { budget, subject } = found(this.known(), asked);
    const key = useKey(budget.name, subject);
    const seen = (body: string | undefined): Seen =>
      see(new Use(subject, body, storeTimeMs).of(budget), budget);
    const name = documentName(key);
    return documents?.has(name) ? seen(documents.get(name)) : this.reads.with(key, seen);
  }
}

function budgetView({ zone, weekStart, retainDays, ...budget }: Budget): BudgetView {
  const isWeek = budget.period === 'week';
  const isCalendar = isWeek || budget.period === 'day' || budget.period === 'month';
  return {
    ...budget,
    ...(isCalendar ? { zone } : {}),
    ...(isWeek ? { weekStart } : {}),
    ...(retainDays === undefined ? {} : { retain: `${retainDays}d` }),
  };
}
