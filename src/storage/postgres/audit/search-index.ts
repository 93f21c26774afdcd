/**
 * Searches audit records by content (`audit-format/lookup.ts`). An index over blocks of a thousand
 * records narrows the search. It is written after the log, whichever replica appends, and does not
 * slow appends; the database scans records that are not indexed yet.
 */
import {
  indexNumber,
  isWanted,
  type Marks,
  marksOf,
  marksWanted,
} from '../../../audit-format/lookup.js';
import { timeText } from '../../../runtime/time/instant.js';
import {
  type ChainedRecord,
  type EvidencePage,
  type EvidenceSearch,
  type EvidenceStore,
  PAGE_BYTES_MAX,
} from '../../evidence-store.js';
import type { Connections, Statement } from '../connection/pool.js';
import { lines, linesOf } from '../lines.js';
import { flag, integer, type Row, text } from '../row.js';
import { type Order, paged, readHead, readRecords } from './pages.js';

const BLOCK_RECORDS = 1_000;
/** Records that are taken into the index at once: a millisecond of whoever shares the thread. */
const STEP_RECORDS = 64;
/** Steps of one search, of some milliseconds each. */
const LOOKS_MAX = 20;
/** Records without an index that one of them looks through. */
const LOOK_NUMBERS = 10_000;
/** Blocks that one of them takes from the index, and records that it reads of them. */
const LOOK_BLOCKS = 16;
const LOOK_RECORDS = 256;

/** An auditor may have been given the tables of the chain by name, before there was an index. */
const MAY_READ: Statement = {
  name: 'halo_audit_index_may_read',
  text: `
    SELECT has_table_privilege('halo_audit_blocks', 'SELECT')
      AND has_table_privilege('halo_audit_marks', 'SELECT')`,
};

/** The newest block, and whether the chain still has its last record, and so all before that. */
const NEWEST: Statement = {
  name: 'halo_audit_index_newest',
  text: `
    SELECT block, hash = coalesce(
      (SELECT hash FROM halo_audit WHERE seq = (block + 1) * ${BLOCK_RECORDS} - 1), '')
    FROM halo_audit_blocks ORDER BY block DESC LIMIT 1`,
};

/** Marks that stay behind lead to records that are not wanted, which show when they are read. */
const FORGET: Statement = {
  name: 'halo_audit_index_forget',
  text: 'DELETE FROM halo_audit_blocks',
};

/** Nothing where another replica has added the block. */
const ADD: Statement = {
  name: 'halo_audit_index_add',
  text: `
    WITH added AS (
      INSERT INTO halo_audit_blocks (block, hash, first_at, last_at) VALUES ($1, $2, $3, $4)
      ON CONFLICT DO NOTHING RETURNING block)
    INSERT INTO halo_audit_marks (mark, block, numbers)
    SELECT mark::int8, block, numbers::int2[]
    FROM added, unnest(${linesOf('$5')}, ${linesOf('$6')}) AS m (mark, numbers)
    ON CONFLICT (mark, block) DO UPDATE SET numbers = excluded.numbers`,
};

/** By the primary key of `halo_audit_marks`. */
function places(order: Order): Statement {
  return {
    name: `halo_audit_index_places_${order.toLowerCase()}`,
    text: `
      SELECT m.block, m.numbers FROM halo_audit_marks AS m
      WHERE m.mark = $1 AND m.block ${order === 'ASC' ? '>=' : '<='} $2 AND EXISTS (
        SELECT 1 FROM halo_audit_blocks AS b
        WHERE b.block = m.block AND b.last_at >= $3 AND b.first_at < $4)
      ORDER BY m.block ${order} LIMIT ${LOOK_BLOCKS}`,
  };
}

/** Records begin with their time, `{"at":"2026-10-21T14:03:05.123Z",`, which sorts as text. */
const AT = 'substr(record, 8, 24) COLLATE "C"';
const THROUGH = both(
  'halo_audit_through',
  `
  seq BETWEEN $1 AND $2 AND ${AT} >= $3 AND ${AT} < $4
  AND strpos(record, $5) > 0 AND strpos(record, $6) > 0 AND strpos(record, $7) > 0`,
);
const PLACES = { ASC: places('ASC'), DESC: places('DESC') };
const AT_PLACES = both('halo_audit_at', 'seq = ANY($1::int8[])');
const BETWEEN = paged('halo_audit_between', 'seq BETWEEN $1 AND $2', String(STEP_RECORDS), 'ASC');

function both(name: string, which: string): Readonly<Record<Order, Statement>> {
  const limit = String(LOOK_RECORDS);
  return { ASC: paged(name, which, limit, 'ASC'), DESC: paged(name, which, limit, 'DESC') };
}

/** See `EvidenceStore`. */
export function evidenceIndex(
  connections: Connections,
): Pick<EvidenceStore, 'search' | 'indexMore'> {
  const index = new EvidenceIndex(connections);
  return { search: (search) => index.search(search), indexMore: () => index.more() };
}

/** Records that may be wanted, and the last number that was looked at for them. */
interface Look {
  readonly records: readonly ChainedRecord[];
  readonly reached: number;
}

/** What a search asks for, as statements have it. */
interface Question {
  readonly marks: Marks;
  /** From the first on, and before the second. */
  readonly times: readonly [string, string];
  readonly order: Order;
}

class EvidenceIndex {
  private mayRead: boolean | undefined;

  constructor(private readonly connections: Connections) {}

  async search({ filter, from, isBack, limit }: EvidenceSearch): Promise<EvidencePage> {
    const head = await readHead(this.connections);
    const indexed = await this.indexedNumbers();
    const question: Question = {
      marks: marksWanted(filter),
      times: [timeText(filter.fromMs) ?? '', timeText(filter.untilMs) ?? '~'],
      order: isBack ? 'DESC' : 'ASC',
    };
    const records: ChainedRecord[] = [];
    let at = isBack ? Math.min(from, head.seq + 1) : from;
    for (let looks = 0; looks < LOOKS_MAX && records.length < limit; looks += 1) {
      const next = isBack ? at - 1 : at + 1;
      if (next < 0 || next > head.seq) return { records };
      const look = await (next < indexed
        ? this.lookInIndex(question, next, indexed)
        : this.lookThrough(question, next, isBack ? indexed : head.seq));
      const wanted = look.records.filter(({ text: record }) => isWanted(record, filter));
      records.push(...wanted.slice(0, limit - records.length));
      at = records.length === limit ? seqOf(records.at(-1)) : look.reached;
    }
    const isEnd = isBack ? at <= 0 : at >= head.seq;
    return { records, ...(isEnd ? {} : { next: at }) };
  }

  /** Takes the next block into the index, once it is full. */
  async more(): Promise<boolean> {
    const { connections } = this;
    const [newest] = await connections.read(NEWEST, []);
    if (newest !== undefined && !flag(newest, 1)) {
      await connections.write(FORGET, []);
      return true;
    }
    const block = newest === undefined ? 0 : integer(newest, 0) + 1;
    const last = (block + 1) * BLOCK_RECORDS - 1;
    if ((await readHead(connections)).seq < last) return false;
    const marks = new BlockMarks();
    for (let at = last - BLOCK_RECORDS; at < last; ) {
      const to = Math.min(last, at + STEP_RECORDS);
      const page = await readRecords(connections, BETWEEN, [at + 1, to]);
      for (const record of page) marks.add(record);
      at = isCut(page) ? seqOf(page.at(-1)) : to;
    }
    await connections.write(ADD, [block, ...marks.columns(last)]);
    return true;
  }

  /** Numbers below are in the index: none of them where it is another chain's. */
  private async indexedNumbers(): Promise<number> {
    this.mayRead ??= flag((await this.connections.read(MAY_READ, []))[0] ?? [], 0);
    const [newest] = this.mayRead ? await this.connections.read(NEWEST, []) : [];
    return newest !== undefined && flag(newest, 1) ? (integer(newest, 0) + 1) * BLOCK_RECORDS : 0;
  }

  private async lookInIndex(
    { marks, times, order }: Question,
    next: number,
    indexed: number,
  ): Promise<Look> {
    const { connections } = this;
    const isBack = order === 'DESC';
    const place = [indexNumber(narrowest(marks)), Math.floor(next / BLOCK_RECORDS)];
    const blocks = await connections.read(PLACES[order], [...place, ...times]);
    const numbers = blocks
      .flatMap((row) => (isBack ? numbersOf(row).reverse() : numbersOf(row)))
      .filter((number) => (isBack ? number <= next : number >= next));
    const looked = numbers.slice(0, LOOK_RECORDS);
    const records = await readRecords(connections, AT_PLACES[order], [looked]);
    if (isCut(records)) return { records, reached: seqOf(records.at(-1)) };
    if (looked.length < numbers.length) return { records, reached: looked.at(-1) ?? next };
    const last = blocks.length < LOOK_BLOCKS ? undefined : blocks.at(-1);
    if (last === undefined) return { records, reached: isBack ? 0 : indexed - 1 };
    const first = integer(last, 0) * BLOCK_RECORDS;
    return { records, reached: isBack ? first : first + BLOCK_RECORDS - 1 };
  }

  /** Without the index, up to `end` at most. */
  private async lookThrough(
    { marks, times, order }: Question,
    next: number,
    end: number,
  ): Promise<Look> {
    const isBack = order === 'DESC';
    const far = isBack
      ? Math.max(end, next - LOOK_NUMBERS + 1)
      : Math.min(end, next + LOOK_NUMBERS - 1);
    const range = isBack ? [far, next] : [next, far];
    const values = [...range, ...times, ...marks];
    const records = await readRecords(this.connections, THROUGH[order], values);
    const isAll = records.length < LOOK_RECORDS && !isCut(records);
    return { records, reached: isAll ? far : seqOf(records.at(-1)) };
  }
}

/** What a block has in the index. */
class BlockMarks {
  /** Under mark 0 no number stands for all. */
  private readonly numbers = new Map<number, number[]>([[0, []]]);
  private readonly times: string[] = [];
  private last: ChainedRecord | undefined;

  add(record: ChainedRecord): void {
    this.last = record;
    const found = marksOf(record.text);
    if (found === undefined) return;
    this.times.push(timeText(found.atMs));
    const [kind, principal, decision] = found.marks;
    for (const mark of new Set([kind, principal, decision, principal + decision])) {
      if (mark === '') continue;
      const numbers = this.numbers.get(indexNumber(mark)) ?? [];
      numbers.push(record.seq % BLOCK_RECORDS);
      this.numbers.set(indexNumber(mark), numbers);
    }
  }

  /** The parameters of `ADD` after the first. */
  columns(lastSeq: number): readonly string[] {
    const { last } = this;
    const times = this.times.sort();
    return [
      last?.seq === lastSeq ? last.hash : '',
      times[0] ?? '',
      times.at(-1) ?? '',
      lines([...this.numbers.keys()].map(String)),
      lines([...this.numbers.values()].map((numbers) => `{${numbers.join()}}`)),
    ];
  }
}

/** The mark that the fewest records have. */
function narrowest([kind, principal, decision]: Marks): string {
  return principal + decision || kind;
}

function numbersOf(row: Row): number[] {
  const first = integer(row, 0) * BLOCK_RECORDS;
  const numbers = text(row, 1).slice(1, -1);
  if (numbers !== '') return numbers.split(',').map((number) => first + Number(number));
  return Array.from({ length: BLOCK_RECORDS }, (_, number) => first + number);
}

/** Whether the bound in bytes ended a page. */
function isCut(page: readonly ChainedRecord[]): boolean {
  let bytes = 0;
  for (const { text: record } of page) bytes += Buffer.byteLength(record);
  return bytes >= PAGE_BYTES_MAX;
}

function seqOf(record: ChainedRecord | undefined): number {
  return record?.seq ?? -1;
}
