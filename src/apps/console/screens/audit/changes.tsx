/** Shows what a `config.changed` record changed. */
import type { VNode } from 'preact';
import type { AuditRecord } from '../../api/types.js';
import { Card } from '../../components/layout.js';
import { type Column, Rows } from '../../components/table.js';
import { counted } from '../../text/format.js';
import { fieldOf } from './sentences.js';

interface Change {
  readonly setting: string;
  readonly before: string | null;
  readonly after: string | null;
}

const KIND = 'config.changed';
/** What fits into a row of the log. */
const PREVIEW_CHANGES = 3;
const PREVIEW_CHARACTERS = 60;
/** Replicas load a change within this time of each other. */
const SAME_CHANGE_MS = 60_000;

const valueCell = (value: string | null): VNode =>
  value === null ? <span class="muted">Not set</span> : <pre class="setting">{value}</pre>;

const COLUMNS: readonly Column<Change>[] = [
  ['Setting', ({ setting }) => valueCell(setting)],
  ['Before', ({ before }) => valueCell(before)],
  ['After', ({ after }) => valueCell(after)],
];

function changesOf({ kind, data }: AuditRecord): readonly Change[] {
  return kind === KIND && Array.isArray(data?.changes) ? data.changes : [];
}

function previewOf({ setting, before, after }: Change): string {
  const values = [before, after].map((value) => value?.replaceAll('\n', ', ') ?? 'not set');
  if (values.every(({ length }) => length <= PREVIEW_CHARACTERS)) {
    return `${setting}: ${values.join(' → ')}`;
  }
  if (before === null) return `${setting} was added`;
  return `${setting} was ${after === null ? 'removed' : 'changed'}`;
}

/** The first few changes, one per line. Empty for a record of another kind. */
export function previewLines(record: AuditRecord): string[] {
  const changes = changesOf(record);
  const lines = changes.slice(0, PREVIEW_CHANGES).map(previewOf);
  const more = changes.length + Number(fieldOf(record, 'omitted')) - lines.length;
  return lines.length > 0 && more > 0 ? [...lines, `and ${counted(more, 'more change')}`] : lines;
}

/** Drops each replica's own note of a change that the same page describes. */
export function oncePerChange(records: readonly AuditRecord[]): AuditRecord[] {
  const changes = records.filter(({ kind }) => kind === KIND);
  return records.filter((record) => !changes.some((change) => describes(change, record)));
}

function describes(change: AuditRecord, note: AuditRecord): boolean {
  const apartMs = Math.abs(Date.parse(change.at ?? '') - Date.parse(note.at ?? ''));
  if (!(apartMs < SAME_CHANGE_MS)) return false;
  if (note.kind === 'policy.accepted') return fieldOf(note, 'digest') === fieldOf(change, 'digest');
  if (note.kind !== 'admin-tokens.changed') return false;
  return [note.data?.added, note.data?.replaced, note.data?.removed]
    .flat()
    .every((name) => changesOf(change).some(({ setting }) => setting === `admin access: ${name}`));
}

export function Changes({ record }: { readonly record: AuditRecord }): VNode | null {
  const changes = changesOf(record);
  if (changes.length === 0) return null;
  const omitted = Number(fieldOf(record, 'omitted'));
  const more = omitted > 0 ? ` The record has no room for ${counted(omitted, 'more change')}.` : '';
  return (
    <Card title="What changed" note={`Secrets and the paths of URLs are hidden.${more}`}>
      <div class="rows">
        <Rows label="Changes" columns={COLUMNS} rows={changes} keyOf={({ setting }) => setting} />
      </div>
    </Card>
  );
}
