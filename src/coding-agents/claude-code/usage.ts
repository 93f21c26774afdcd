/**
 * Configures Claude Code's OpenTelemetry export to report usage to Halos, for a user on a Claude
 * subscription (a seat), whose model calls bypass the gateway. Setup leaves the telemetry alone if
 * it already goes to another collector. "Own" below means Halos's own settings.
 */
import { dirname, join } from 'node:path';
import type { Target, UsagePart } from '../parts/setup.js';
import { tokenLine } from '../settings/command-line.js';
import { isTable, type Setting, settingAt, type Table } from '../settings/table.js';
import { projectFiles } from './files.js';
import { managedFiles, readManagedSettings } from './managed-settings.js';
import { BASE_URL_HEADER, OTLP_PATH } from './usage-events.js';

const HELPER = 'otelHeadersHelper';
/**
 * The general endpoint. The variable for logs only would override a project's or a company's
 * general one.
 */
const ENDPOINT = 'OTEL_EXPORTER_OTLP_ENDPOINT';
const SWITCHES: Readonly<Record<string, string>> = {
  CLAUDE_CODE_ENABLE_TELEMETRY: '1',
  OTEL_LOGS_EXPORTER: 'otlp',
  OTEL_EXPORTER_OTLP_PROTOCOL: 'http/json',
};
const ANY_ENDPOINT = /^OTEL_EXPORTER_OTLP_(?:\w+_)?ENDPOINT$/;
const TELEMETRY = new RegExp(
  '^(?:CLAUDE_CODE_ENABLE_TELEMETRY|OTEL_(?:LOGS|METRICS|TRACES)_EXPORTER|' +
    'OTEL_EXPORTER_OTLP_(?:[A-Z]+_)?(?:ENDPOINT|HEADERS|PROTOCOL|COMPRESSION))$',
);
/** Variables that can hold a credential of Halos. A gateway needs one of them, or a key helper. */
const CREDENTIALS = ['ANTHROPIC_API_KEY', 'ANTHROPIC_AUTH_TOKEN', 'ANTHROPIC_CUSTOM_HEADERS'];

export const USAGE_KEYS: readonly string[] = [HELPER, ENDPOINT, ...Object.keys(SWITCHES)];

export const usage: UsagePart = {
  helperKey: HELPER,
  switchVariable: 'CLAUDE_CODE_ENABLE_TELEMETRY',
  companyFiles: (file, machine) => [
    ...managedFiles(machine),
    join(dirname(file), 'remote-settings.json'),
  ],
  managedSettings: readManagedSettings,
  projectFiles,
  conflictIn(table, isSetUp) {
    if (table[HELPER] && !/halod.* token --usage/.test(String(table[HELPER]))) return HELPER;
    const variables = variablesIn(table);
    const hasOwn = isSetUp || isOwnEndpoint(variables[ENDPOINT]);
    const isOwn = (name: string, value: unknown): boolean =>
      name === ENDPOINT ? isOwnEndpoint(value) : hasOwn && SWITCHES[name] === value;
    return Object.keys(variables).find(
      (name) =>
        TELEMETRY.test(name) && (variables[name] ?? '') !== '' && !isOwn(name, variables[name]),
    );
  },
  isTakenOver: ({ path: [key, name = ''] }, table) =>
    key === 'env' &&
    Object.hasOwn(SWITCHES, name) &&
    !endpointsIn(variablesIn(table)).every(isOwnEndpoint),
  exportsElsewhere: (environment, serverUrl) =>
    endpointsIn(environment).some((one) => one !== serverUrl + OTLP_PATH),
  headersOf(environment, tables) {
    const url = environment['ANTHROPIC_BASE_URL'];
    if (!url) return {};
    const hasKey =
      CREDENTIALS.some((name) => environment[name]) ||
      tables.some((table) => table['apiKeyHelper']);
    return { [BASE_URL_HEADER]: hasKey || !URL.canParse(url) ? 'keyed' : new URL(url).origin };
  },
};

export function usageSettings(target: Target, file: string): Setting[] {
  if (!target.reportsUsage) return [];
  return [
    { file, path: [HELPER], value: tokenLine(target.halod('token', '--usage'), target, 'error') },
    { file, path: ['env', ENDPOINT], value: `${target.serverUrl}${OTLP_PATH}` },
    ...switchesIn(file),
  ];
}

/** Returns the usage settings of an earlier setup. `isOwn` recognizes that setup's commands. */
export function usageLeftovers(
  file: string,
  table: Table,
  isOwn: (value: unknown) => boolean,
): Setting[] {
  if (!isOwn(table[HELPER])) return [];
  const endpoint = settingAt(file, table, 'env', ENDPOINT);
  return [
    settingAt(file, table, HELPER),
    ...(isOwnEndpoint(endpoint.value) ? [endpoint] : []),
    ...switchesIn(file).filter((one) => !usage.isTakenOver(one, table)),
  ];
}

function switchesIn(file: string): Setting[] {
  return Object.entries(SWITCHES).map(([name, value]) => ({ file, path: ['env', name], value }));
}

function variablesIn({ env }: Table): Table {
  return isTable(env) ? env : {};
}

function endpointsIn(variables: Table): unknown[] {
  return Object.entries(variables).flatMap(([name, value]) =>
    ANY_ENDPOINT.test(name) && value ? [value] : [],
  );
}

function isOwnEndpoint(value: unknown): boolean {
  return typeof value === 'string' && value.endsWith(OTLP_PATH);
}
