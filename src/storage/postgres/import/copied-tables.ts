/** How an import treats each table, and its multi-row inserts. */
import type pg from 'pg';
import type { Random } from '#runtime/random.js';
import type { CopiedRow, CopiedTable, CopiedValue } from '../../copied-rows.js';
import { StoreError } from '../../store-error.js';

type ColumnType = 'text' | 'int8' | 'time';

interface TableForm {
  readonly table: string;
  /** In the order of `CopiedRow.values`. The first `names` columns are the row's key. */
  readonly columns: ReadonlyArray<readonly [name: string, type: ColumnType]>;
  readonly names: number;
}

const FORMS: Readonly<Record<CopiedTable, TableForm>> = {
  journal: {
    table: 'halo_journal',
    columns: [
      ['stream', 'text'],
      ['key', 'text'],
      ['id', 'int8'],
      ['batch', 'text'],
      ['body', 'text'],
    ],
    names: 2,
  },
  kv: {
    table: 'halo_kv',
    columns: [
      ['key', 'text'],
      ['value', 'text'],
      ['expires_at', 'time'],
    ],
    names: 1,
  },
  documents: {
    table: 'halo_documents',
    columns: [
      ['kind', 'text'],
      ['id', 'text'],
      ['version', 'int8'],
      ['body', 'text'],
      ['expires_at', 'time'],
    ],
    names: 2,
  },
  counters: {
    table: 'halo_counters',
    columns: [
      ['key', 'text'],
      ['count', 'int8'],
      ['expires_at', 'time'],
    ],
    names: 1,
  },
  sightings: {
    table: 'halo_device_seen',
    columns: [
      ['device', 'text'],
      ['seen_at', 'time'],
    ],
    names: 1,
  },
  chain: {
    table: 'halo_audit',
    columns: [
      ['seq', 'int8'],
      ['ref', 'text'],
      ['prev_hash', 'text'],
      ['hash', 'text'],
      ['record', 'text'],
    ],
    names: 1,
  },
};

export function tableOf(copied: CopiedTable): {
  readonly name: string;
  readonly columns: string[];
} {
  const { table, columns } = FORMS[copied];
  return { name: table, columns: columns.map(([name]) => name) };
}

/** Rows per statement: few enough that their memory is freed quickly. */
export const ROWS_MAX = 5_000;
const CHARACTERS_MAX = 4 * 1024 * 1024;

const MARK_BYTES = 8;

/** Copies rows into one table within one transaction, keeping the newest row of each key. */
export class TableCopy {
  /** The table's current row count. */
  count = 0;
  private waiting = new Map<string, CopiedRow>();
  private characters = 0;
  private readonly form: TableForm;
  /** Separates a column's values. It is random, so that no stored value can contain it. */
  private readonly separator: string;
  private readonly noValue: string;

  constructor(
    private readonly client: pg.Client,
    table: CopiedTable,
    random: Random,
    private readonly rowsMax: number,
  ) {
    this.form = FORMS[table];
    const mark = (): string => Buffer.from(random.bytes(MARK_BYTES)).toString('hex');
    this.separator = `\n${mark()}\n`;
    this.noValue = mark();
  }

  /** Returns true if `write` must be called before the next `add`. */
  add(row: CopiedRow): boolean {
    this.waiting.set(row.name, row);
    for (const value of row.values) this.characters += typeof value === 'string' ? value.length : 8;
    return this.waiting.size >= this.rowsMax || this.characters >= CHARACTERS_MAX;
  }

  async write(): Promise<void> {
    const rows = [...this.waiting.values()];
    this.waiting = new Map();
    this.characters = 0;
    const replacing = rows.filter((row) => row.isFirst !== true && this.isNamed(row));
    if (replacing.length > 0) this.count -= await this.run(this.removal(), replacing);
    const kept = rows.filter(({ isDeleted }) => isDeleted !== true);
    if (kept.length === 0) return;
    const written = await this.run(this.insertion(), kept);
    this.count += written;
    if (written === kept.length) return;
    const { table } = this.form;
    const message = `The database inserted ${written} of ${kept.length} rows into ${table}.`;
    throw new StoreError('write_refused', message);
  }

  /** A record without a key replaces no other. */
  private isNamed({ values }: CopiedRow): boolean {
    return values.slice(0, this.form.names).every((value) => value !== null);
  }

  private async run(statement: Statement, rows: readonly CopiedRow[]): Promise<number> {
    const columns = statement.columns.map((_, at) => this.column(rows, at));
    const values = [this.separator, this.noValue, ...columns];
    return (await this.client.query(statement.text, values)).rowCount ?? 0;
  }

  /** Joins the values, since `pg` would escape each array element. The first is an empty dummy. */
  private column(rows: readonly CopiedRow[], at: number): string {
    let text = '';
    for (const { values } of rows) text += this.separator + this.textOf(values[at] ?? null);
    return text;
  }

  private textOf(value: CopiedValue): string {
    return value === null ? this.noValue : String(value);
  }

  private insertion(): Statement {
    const { table, columns } = this.form;
    const names = columns.map(([name]) => name).join(', ');
    const values = columns.map(([name, type]) => {
      return type === 'time' ? `to_timestamp(${name} / 1000)` : name;
    });
    const text = `
      INSERT INTO ${table} (${names}) SELECT ${values.join(', ')} FROM ${rowsOf(columns)}`;
    return { text, columns };
  }

  private removal(): Statement {
    const { table, columns, names } = this.form;
    const keys = columns.slice(0, names);
    const isSame = keys.map(([name]) => `t.${name} = r.${name}`).join(' AND ');
    return {
      text: `DELETE FROM ${table} AS t USING ${rowsOf(keys)} WHERE ${isSame}`,
      columns: keys,
    };
  }
}

interface Statement {
  readonly text: string;
  readonly columns: TableForm['columns'];
}

function rowsOf(columns: TableForm['columns']): string {
  const arrays = columns.map(([, type], at) => {
    const sqlType = type === 'time' ? 'float8' : type;
    return `((string_to_array($${at + 3}::text, $1, $2))[2:])::${sqlType}[]`;
  });
  return `unnest(${arrays.join(', ')}) AS r (${columns.map(([name]) => name).join(', ')})`;
}
