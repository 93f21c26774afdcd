/**
 * Decides from the standard OpenTelemetry variables whether the gateway exports spans. The
 * OpenTelemetry packages are loaded only if it does.
 */
import { UsageError } from '#command-line/program/exit-codes.js';
import type { Log } from '#runtime/log/log.js';
import type { SpanExport, SpanProtocol } from './spans.js';

const PROTOCOLS = ['http/protobuf', 'http/json'] as const;

/**
 * Returns the OTLP protocol, or undefined if spans are off. Throws `UsageError` for a bad setting.
 */
export function spanProtocol(environment: NodeJS.ProcessEnv): SpanProtocol | undefined {
  const read = (name: string): string | undefined => environment[name]?.trim() || undefined;
  const setting = (name: string): [variable: string, value: string | undefined] => {
    const own = `OTEL_EXPORTER_OTLP_TRACES_${name}`;
    const variable = read(own) === undefined ? `OTEL_EXPORTER_OTLP_${name}` : own;
    return [variable, read(variable)];
  };
  const [endpointName, endpoint] = setting('ENDPOINT');
  const isOff =
    read('OTEL_SDK_DISABLED')?.toLowerCase() === 'true' || read('OTEL_TRACES_EXPORTER') === 'none';
  if (endpoint === undefined || isOff) return undefined;
  if (!/^https?:\/\//i.test(endpoint) || !URL.canParse(endpoint)) {
    throw new UsageError(`${endpointName} must be a URL such as http://collector:4318`);
  }
  const [protocolName, given = PROTOCOLS[0]] = setting('PROTOCOL');
  const protocol = PROTOCOLS.find((one) => one === given);
  if (protocol !== undefined) return protocol;
  throw new UsageError(`${protocolName} must be ${PROTOCOLS.join(' or ')}, usually on port 4318`);
}

/**
 * Starts the span export, if it is enabled. An operator may set the variables for every program of
 * a cluster, so an unusable value turns spans off instead of stopping the gateway.
 */
export async function openSpans(log: Log): Promise<SpanExport | undefined> {
  try {
    const protocol = spanProtocol(process.env);
    return protocol && new (await import('./spans.js')).SpanExport(protocol, log);
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    log.error({ reason: error.message }, 'Spans are not exported.');
    return undefined;
  }
}
