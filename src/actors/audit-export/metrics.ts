import type { MetricFamily, Sample } from '#http/metrics/families.js';
import type { ActorSnapshot } from '#runtime/actors/actor-metrics.js';
import type { AuditExportFacts, SinkFacts } from './contract.js';
import { auditExport } from './contract.js';

/** Returns the metrics of the audit sinks, or none while the actor's thread does not respond. */
export function auditExportFamilies(actors: readonly ActorSnapshot[]): MetricFamily[] {
  const actor = actors.find(({ name }) => name === auditExport.name);
  const { sinks } = (actor?.facts ?? {}) as Partial<AuditExportFacts>;
  if (sinks === undefined) return [];
  const each = (value: (sink: SinkFacts) => number): Sample[] =>
    sinks.map((sink) => ({ labels: { sink: sink.name }, value: value(sink) }));
  return [
    {
      name: 'halo_audit_sink_lag_records',
      help: 'Audit records not yet delivered to the sink by any replica.',
      type: 'gauge',
      samples: each(({ lagRecords }) => lagRecords),
    },
    {
      name: 'halo_audit_sink_delivered_total',
      help: 'Records that this replica delivered to the sink, including redeliveries.',
      type: 'counter',
      samples: each(({ delivered }) => delivered),
    },
    {
      name: 'halo_audit_sink_errors_total',
      help: 'Failed delivery attempts from this replica to the sink.',
      type: 'counter',
      samples: each(({ errors }) => errors),
    },
  ];
}
