/**
 * The `--audit-sinks-file`: where the audit log is exported to. YAML, and therefore also JSON. It
 * is read at startup; syntax and schema errors give the line and do not repeat the value.
 */

import { dirname, resolve } from 'node:path';
import { array, define, dynamic, type Failure, optional, type Struct } from 'superstruct';
import { loadConfigFile, startupErrors } from '#cli/files/config-file.js';
import { othersCanRead } from '#cli/files/private-file.js';
import { readWebhookSecret } from '#cli/files/webhook-secret.js';
import { isWebhookAddress, webhookAddressExpected } from '#delivery/webhook-address.js';
import { fields, integerBetween, opaque, textLike, UNKNOWN_FIELD } from '#http/schema/schema.js';
import { CodedError } from '#runtime/failure.js';
import type { Log } from '#runtime/log/log.js';
import type { YamlReader } from '#runtime/yaml/yaml-reader.js';
import {
  BATCH_RECORDS_DEFAULT,
  BATCH_RECORDS_MAX,
  FILE_SINKS_MAX,
  SINK_NAME,
  SINKS_MAX,
  type SinkSettings,
} from './sink-settings.js';

/** A longer path or URL is a mistake. */
const TEXT_LENGTH_MAX = 4_096;

const text = (description: string): ReturnType<typeof opaque> =>
  opaque(TEXT_LENGTH_MAX, description);
const ofEverySink = {
  name: textLike(SINK_NAME, '1 to 63 lowercase letters, digits and hyphens', 'The sink name.'),
  type: textLike(/^(file|webhook)$/, 'file or webhook', 'The sink type.'),
  batchMax: optional(integerBetween(1, BATCH_RECORDS_MAX, 'Maximum records per batch.')),
};
const fileSink = fields({ ...ofEverySink, path: text('The file that records are appended to.') });
const allowPrivate = optional(
  define<boolean>('flag', (value) => typeof value === 'boolean' || { message: 'true or false' }),
);
const slackSink = fields({
  ...ofEverySink,
  format: textLike(/^slack$/, 'slack', 'Posts only what needs a person, in Slack’s format.'),
  url: text('The URL of the incoming webhook.'),
  allowPrivate,
});
const webhookSink = fields({
  ...ofEverySink,
  url: text('The URL that batches are posted to.'),
  secretFile: text('The file with the signing secret.'),
  previousSecretFile: optional(text('The file with an additional signing secret.')),
  allowPrivate,
});
const sinksFile = fields({
  sinks: array(
    dynamic((value) => {
      const { type, format } = (value ?? {}) as { type?: unknown; format?: unknown };
      const webhook = format === undefined ? webhookSink : slackSink;
      return (type === 'file' ? fileSink : webhook) as unknown as Struct<unknown, null>;
    }),
  ),
});

interface WrittenSink {
  readonly name: string;
  readonly type: 'file' | 'webhook';
  readonly format?: 'slack';
  readonly batchMax?: number;
  readonly path?: string;
  readonly url?: string;
  readonly secretFile?: string;
  readonly previousSecretFile?: string;
  readonly allowPrivate?: boolean;
}

/**
 * Reads the sinks and their secrets. Paths are relative to the file's folder. Throws `CodedError`
 * `audit_sinks_invalid`. Warns about secret files that other users can read.
 */
export async function readAuditSinks(
  path: string,
  log: Log,
  publicUrl = '',
): Promise<readonly SinkSettings[]> {
  const written = await loadConfigFile(path, {
    parse: parseAuditSinks,
    errors: startupErrors(invalid),
    warn: (message) => log.warn({ file: path }, message),
    hasSecrets: true,
  });
  return Promise.all(
    written.map((sink, index) => settingsOf(sink, `sink ${index + 1}`, { path, log, publicUrl })),
  );
}

function parseAuditSinks(yaml: YamlReader): readonly WrittenSink[] | undefined {
  const sinks = yaml.read(sinksFile, failureMessage)?.sinks as readonly WrittenSink[] | undefined;
  if (sinks === undefined) return undefined;
  if (sinks.length > SINKS_MAX) yaml.atPath(['sinks'], `it has more than ${SINKS_MAX} sinks`);
  if (sinks.filter(({ type }) => type === 'file').length > FILE_SINKS_MAX) {
    yaml.atPath(['sinks'], `it has more than ${FILE_SINKS_MAX} file sinks`);
  }
  const names = new Set<string>();
  for (const [index, { name, type, url, allowPrivate = false }] of sinks.entries()) {
    if (names.has(name)) yaml.atPath(['sinks', index, 'name'], 'duplicate sink name');
    names.add(name);
    if (type === 'webhook' && !isWebhookAddress(url, allowPrivate)) {
      yaml.atPath(['sinks', index, 'url'], `url must be ${webhookAddressExpected(allowPrivate)}`);
    }
  }
  return sinks;
}

function failureMessage({ path, type, value, message }: Failure): string {
  const last = path.at(-1);
  const field = typeof last === 'string' ? last : 'a sink';
  if (type === UNKNOWN_FIELD) return 'unknown field';
  const expected = type === 'array' ? 'a list' : message;
  if (path.length === 0) return 'it must be a map with a list of sinks';
  return value === undefined ? `${field} is missing` : `${field} must be ${expected}`;
}

interface FileContext {
  readonly path: string;
  readonly log: Log;
  /** The base of links to the console. */
  readonly publicUrl: string;
}

async function settingsOf(
  sink: WrittenSink,
  which: string,
  context: FileContext,
): Promise<SinkSettings> {
  const { name, batchMax = BATCH_RECORDS_DEFAULT } = sink;
  const folder = dirname(context.path);
  if (sink.type === 'file') {
    return { type: 'file', name, batchMax, path: resolve(folder, sink.path ?? '') };
  }
  const secret = (file: string): Promise<string> =>
    readSecret(resolve(folder, file), `the secret of ${which}`, context);
  const { url = '', secretFile = '', previousSecretFile, allowPrivate = false } = sink;
  if (sink.format === 'slack') {
    const { path, log } = context;
    if (await othersCanRead(path)) {
      log.warn({ file: path }, 'A file with a Slack webhook URL is readable by other users.');
    }
    const publicUrl = context.publicUrl.replace(/\/+$/, '');
    return { type: 'slack', name, batchMax, url, allowPrivate, publicUrl };
  }
  return {
    type: 'webhook',
    name,
    batchMax,
    url,
    secret: await secret(secretFile),
    previousSecret: previousSecretFile === undefined ? null : await secret(previousSecretFile),
    secretFiles: {
      secret: resolve(folder, secretFile),
      previous: previousSecretFile === undefined ? null : resolve(folder, previousSecretFile),
    },
    allowPrivate,
  };
}

async function readSecret(file: string, what: string, { path, log }: FileContext): Promise<string> {
  const secret = await readWebhookSecret(file).catch(({ message }: Error) => {
    throw invalid(path, `${what} ${message}: ${file}`);
  });
  if (await othersCanRead(file))
    log.warn({ file }, 'A sink’s secret file is readable by other users.');
  return secret;
}

function invalid(path: string, why: string): CodedError {
  return new CodedError('audit_sinks_invalid', `${path} cannot be used: ${why}`);
}
