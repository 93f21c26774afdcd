/** Compares the operator documentation with real servers on a real database. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import t from 'tap';
import { parse } from 'yaml';
import { GATEWAY_OPTIONS } from '#apps/gateway/options.js';
import { runHalo } from '#apps/halo/program.js';
import { runHalod } from '#apps/halod/program.js';
import { IMPORT_OPTIONS } from '#apps/server/commands/import/options.js';
import { MIGRATE_OPTIONS } from '#apps/server/commands/migrate/options.js';
import { SERVE_OPTIONS } from '#apps/server/options.js';
import { allProblems } from '#apps/server/routes.js';
import { containing, matches } from '../fixtures/match.js';
import { runSync } from '../fixtures/programs/child.js';
import { startReplicas } from '../fixtures/programs/halo-cluster.js';
import { eventually, type HaloServer } from '../fixtures/programs/halo-server.js';
import { ReleaseRegistry } from '../fixtures/release-registry.js';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
const read = (page: string): string => readFileSync(join(ROOT, 'docs', page), 'utf8');
const METRICS = read('reference/metrics.md');
const MONITORING = read('operations/monitoring.md');
/** Every page for operators, as one text. */
const PAGE = readdirSync(join(ROOT, 'docs/operations'))
  .map((name) => `operations/${name}`)
  .concat('reference/metrics.md', 'guides/audit-log.md', 'reference/audit-log.md')
  .map(read)
  .join('\n');
const ALERTS = readFileSync(join(ROOT, 'deploy/prometheus/halos-alerts.yaml'), 'utf8');

/** The fenced blocks of a language, in order. */
function blocks(language: string): string[] {
  const pattern = new RegExp(`^ *\`\`\`${language}\\n([\\s\\S]*?)^ *\`\`\``, 'gm');
  return [...PAGE.matchAll(pattern)].map(([, text = '']) => text);
}

/** The text under a second-level heading of the monitoring page. */
function section(heading: string): string {
  return MONITORING.split(`\n## ${heading}\n`)[1]?.split('\n## ')[0] ?? '';
}

/** The `code` words in the first column of every table in a text. */
function firstCells(text: string): string[] {
  const rows = text.split('\n').filter((line) => line.startsWith('| `'));
  return rows.flatMap((row) => {
    const cell = row.split('|')[1] ?? '';
    return [...cell.matchAll(/`([^`]+)`/g)].map(([, word = '']) => word);
  });
}

/** The options in the help of a `halo` command and its subcommands. */
async function haloOptions(words: readonly string[], run = runHalo): Promise<string[]> {
  let help = '';
  const out = (text: string): void => {
    help += text;
  };
  await run([...words, '--help'], { environment: {}, out, err: () => undefined });
  const lists = help
    .split(/^.*commands:\n/im)
    .slice(1)
    .join('');
  const commands = [...lists.matchAll(/^ {2}([a-z][a-z-]+)/gm)];
  const below = commands.map(([, name = '']) => name).filter((name) => name !== 'help');
  const nestedOptions = await Promise.all(below.map((name) => haloOptions([...words, name], run)));
  return [...help.matchAll(/^ .*? --([a-z-]+)/gm)]
    .map(([, name = '']) => name)
    .concat(...nestedOptions);
}

// The pointer's metric exists only if a release is required.
const policyDir = t.testdir((await ReleaseRegistry.start(t)).policy());
const halo = await startReplicas(1, ['--policy-dir', policyDir]);
t.teardown(() => halo.stop());
const [server] = halo.servers as [HaloServer];

t.test('every metric is documented, and every documented metric exists', async (t) => {
  await server.authenticate((await server.enroll()).credential);
  await server.authenticate('nobody');
  let scrape = '';
  const hasAll = async (): Promise<boolean> => {
    scrape = await (await fetch(`${server.metricsUrl}/metrics`)).text();
    return firstCells(METRICS).every((name) => scrape.includes(`# TYPE ${name} `));
  };
  // Some metrics appear after background work. The assertion below names a missing one.
  await eventually(hasAll, 30_000, 'every metric').catch(t.error);
  const types = new Map(
    [...scrape.matchAll(/^# TYPE (halo_\S+) (\S+)$/gm)].map(([, a, b]) => [a, b]),
  );
  t.strictSame(firstCells(METRICS).sort(), [...types.keys()].sort());
  for (const [, name = ''] of `${PAGE}${ALERTS}`.matchAll(
    /\b(halo_(?:http|actor|db|log|limiter|push|kill_list)_\w+)/g,
  )) {
    const family = types.has(name) ? name : name.replace(/_(bucket|sum|count)$/, '');
    t.ok(types.has(family), name);
    if (family !== name) t.equal(types.get(family), 'histogram', name);
  }
  const known = allProblems();
  for (const [, code = ''] of ALERTS.matchAll(/code="(\w+)"/g)) t.ok(known.has(code), code);
  const labels = [...scrape.matchAll(/^halo_\w+\{([^}]*)\}/gm)].flatMap(([, text = '']) =>
    [...text.matchAll(/(\w+)="/g)].map(([, label]) => label),
  );
  for (const label of new Set(labels)) {
    if (label !== 'le') matches(t, METRICS, containing(`\`${label}\``), `the label ${label}`);
  }
});

t.test('every alert links to its own runbook, and every runbook has an alert', async (t) => {
  const rules: { alert: string; annotations: { runbook_url?: string } }[] =
    parse(ALERTS).groups[0].rules;
  const runbooks = [...section('Alert runbooks').matchAll(/^### (\w+)$/gm)].map(([, name]) => name);
  t.strictSame(runbooks.sort(), rules.map(({ alert }) => alert).sort());
  for (const { alert, annotations } of rules) {
    t.equal(annotations.runbook_url, `docs/operations/monitoring.md#${alert.toLowerCase()}`);
  }
});

t.test('every alert has a severity', async (t) => {
  for (const { alert, expr, labels } of parse(ALERTS).groups[0].rules) {
    if (/ by \([^)]*\bseverity\b/.test(expr)) t.equal(labels?.severity, undefined, alert);
    else t.ok(['critical', 'warning'].includes(labels?.severity), alert);
  }
});

t.test('every field of the status and of a log line is documented', async (t) => {
  const explained = new Set(firstCells(section('Status')));
  const fields = new Set<string>();
  const hasAll = async (): Promise<boolean> => {
    const status = (await server.admin('GET', '/v1/status')).json;
    for (const field of [status, ...status.actors].flatMap(Object.keys)) fields.add(field);
    return [...explained].every((field) => fields.has(field));
  };
  // An actor reports its own fields once it has opened.
  await eventually(hasAll, 30_000, 'every field').catch(t.error);
  for (const field of fields) t.ok(explained.has(field), `the status field ${field}`);
  for (const field of explained) t.ok(fields.has(field), `${field} is in the status`);
  const known = new Set(firstCells(section('Logs')));
  const traceparent = `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`;
  await server.call('GET', '/api/v1/auth/device', { headers: { traceparent } });
  await eventually(() => server.output.includes('traceId'), 20_000, 'the log line');
  for (const line of server.output.split('\n').filter((text) => text.endsWith('}'))) {
    for (const field of Object.keys(JSON.parse(line))) t.ok(known.has(field), `the field ${field}`);
  }
});

t.test('every documented option, file and example address exists', async (t) => {
  const options = [...SERVE_OPTIONS, ...MIGRATE_OPTIONS, ...IMPORT_OPTIONS].map(
    ({ name }) => name as string,
  );
  const commands = blocks('sh').join('\n').replaceAll(/\\\n/g, ' ').split('\n');
  for (const command of commands.filter((line) => line.trim().startsWith('halo-server '))) {
    for (const [, name = ''] of command.matchAll(/ --([a-z-]+)/g))
      t.ok(options.includes(name), name);
  }
  const inline = [...PAGE.matchAll(/`--([a-z-]+)[^`]*`/g)].map(([, name = '']) => name);
  const haloFlags = [...(await haloOptions([])), ...(await haloOptions([], runHalod))];
  const helmFlags = ['set', 'set-string', 'no-hooks', 'reuse-values', 'reset-then-reuse-values'];
  // Options of the container engine, git-sync, `halo-verify`, `halo-shadow` and Helm.
  const elsewhere = [
    'read-only',
    'init',
    'git-config',
    'key',
    'checkpoint',
    'skip-removed',
    'pair-key-file',
    ...helmFlags,
    // An option of Claude Code.
    'settings',
    // An example of a masked option.
    'api-key',
  ];
  const gatewayFlags = GATEWAY_OPTIONS.map(({ name }) => name);
  const known = new Set([...options, ...haloFlags, ...gatewayFlags, ...elsewhere]);
  for (const name of inline) t.ok(known.has(name), `--${name}`);
  for (const [, path = ''] of PAGE.matchAll(/`((?:deploy|docs|test|src)\/[\w./-]+)`/g)) {
    t.ok(existsSync(join(ROOT, path)), path);
  }
});

t.test('each alert fires when it should, and not otherwise', (t) => {
  const rules = join(ROOT, 'deploy/prometheus/halos-alerts.test.yaml');
  const { code, out, err } = runSync('promtool', ['test', 'rules', rules]);
  t.equal(code, 0, `${out}${err}`);
  t.end();
});
