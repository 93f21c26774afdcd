/** Audit records as sentences. A kind that no module declares is shown by its name. */
import type { AuditRecord, Entity } from '../../api/types.js';
import { sentenceCase } from '../../text/format.js';

/** Set by the bundler: the `sentence` that each module declares for its kinds of event. */
declare const AUDIT_SENTENCES: Readonly<Record<string, string>>;

export const SENTENCES = AUDIT_SENTENCES;

const DECIDED: Readonly<Record<string, string>> = {
  allow: '{principal.id} was allowed {action} on {resource.id}',
  deny: '{principal.id} was denied {action} on {resource.id}',
  needs_approval: '{principal.id} needed approval for {action} on {resource.id}',
};

/** The initiator of a change, worded as the subject of a sentence. */
export function initiator(by: Entity | undefined): string {
  if (by === undefined || by.type === 'server') return 'Halos';
  if (by.type === 'user') return by.id;
  if (by.type === 'device' || by.type === 'gateway') return `A ${by.type}`;
  const type = { admin: 'Admin token', 'directory-service': 'SCIM client' }[by.type];
  return `${type ?? sentenceCase(by.type)} ${by.id}`;
}

/** The field at a dotted path, as text; empty if it is missing. */
export function fieldOf({ data }: Pick<AuditRecord, 'data'>, dotted: string): string {
  let value: unknown = data;
  for (const name of dotted.split('.')) value = (value as AuditRecord['data'])?.[name];
  if (value === undefined || value === null) return '';
  return Array.isArray(value) ? value.join(', ') : String(value);
}

function templateOf(kind: string, record: AuditRecord): string {
  const general = SENTENCES[kind] ?? sentenceCase(kind.replace(/^chain/, 'audit log'));
  // Events of release 1.4 have only the ID of an API key.
  if (fieldOf(record, 'label')) return general.replace('{subject}', '{label}');
  if (kind !== 'decision.made') return general;
  const template = DECIDED[fieldOf(record, 'decision')] ?? general;
  return fieldOf(record, 'caller.agent') && fieldOf(record, 'caller.user')
    ? template.replace('{principal.id}', '{principal.id}, acting for {caller.user},')
    : template;
}

/** The sentence in parts. Those at odd positions are names, which views emphasize. */
export function sentenceOf(record: AuditRecord): string[] {
  const { kind } = record;
  if (kind === undefined) return ['This record is damaged'];
  const parts = templateOf(kind, record)
    .replace(/\{(kind|target\.kind)\}/g, (_all, name: string) =>
      fieldOf(record, name).replace(/[{}]/g, ''),
    )
    .split(/\{([\w.]+)\}/);
  return parts.map((part, at) => {
    if (at % 2 === 0) return part;
    return part === 'by' ? initiator(record.by) : fieldOf(record, part);
  });
}
