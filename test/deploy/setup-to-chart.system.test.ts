/** `halo chart`: every setting and file of a setup reaches the chart's pods. */
import { appendFileSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import t, { type Test } from 'tap';
import { parse } from 'yaml';
import { environmentName } from '#command-line/options/option-table.js';
import { requirePrograms } from '../fixtures/installed.js';
import { containing, matches } from '../fixtures/match.js';
import { NewSetup } from '../fixtures/programs/new-setup.js';
import { type Manifest, manifestsIn, openChartRenderer, PAGE, ROOT } from './fixtures/chart.js';
import { objectsIn } from './fixtures/pods.js';
import { unitValues } from './fixtures/units.js';

const SECRET = 'a-secret-that-no-values-file-may-contain';
const TUTORIAL = readFileSync(join(ROOT, 'docs/getting-started/tutorial.md'), 'utf8');

/** A setup after `halo move-to-postgres`, which `write` adds to. */
async function movedSetup(t: Test) {
  const setup = await NewSetup.init(t, ['anthropic'], '--domain', 'halo.example.com');
  const write = (file: string, text: string | Buffer) => {
    const path = join(setup.home, 'halos', file);
    mkdirSync(dirname(path), { recursive: true });
    appendFileSync(path, text, { mode: 0o600 });
  };
  setup.edit('halos/server.env', (text) => text.replace(/^HALO_DATA_DIR=.*\n/m, ''));
  write('server.env', 'HALO_DATABASE_URL_FILE=secrets/database-url\n');
  write('server.env', 'HALO_AUDIT_ARCHIVE_DIR=data/archive\n');
  write('secrets/database-url', `postgres://serving:${SECRET}@db/halos?sslmode=verify-full`);
  write('secrets/gateway-token', SECRET);
  return { setup, write };
}

async function convert(setup: NewSetup) {
  const { out: values, err: warnings } = await setup.run('halo', 'chart', 'values');
  const objects = await setup.must('halo', 'chart', 'objects');
  const charts = openChartRenderer();
  writeFileSync(join(setup.home, 'values.yaml'), values);
  const image = { repository: 'registry.example.com/halos' };
  const { manifests } = charts.render(join(setup.home, 'values.yaml'), { image });
  charts.close();
  const named = (kind: string, name: string): Manifest =>
    manifests.find((one) => one.kind === kind && one.metadata.name === name)!;
  const { containers, volumes } = named('StatefulSet', 'halos')['spec'].template.spec;
  const files = objectsIn(objects);
  const options = new Map<string, string>(
    containers[0].args.slice(1).map((arg: string) => /^--([^=]+)=?(.*)$/.exec(arg)!.slice(1)),
  );
  /** What a server pod finds at that path. */
  const read = (path = ''): string | undefined => {
    const mount = containers[0].volumeMounts.find(({ mountPath }: any) =>
      `${path}/`.startsWith(`${mountPath}/`),
    );
    const { secret, configMap } = volumes.find(({ name }: any) => name === mount.name);
    const key = mount.subPath ?? path.slice(mount.mountPath.length + 1);
    return files[secret?.secretName ?? configMap.name]?.[key];
  };
  return { values, warnings, objects, files, named, options, read };
}

t.test('the units read every setting from the setup itself', async (t) => {
  const dropIn = readFileSync(join(ROOT, 'deploy/systemd/setup-server.conf'), 'utf8');
  t.strictSame(unitValues(dropIn, 'EnvironmentFile'), ['/srv/halos/server.env']);
  const { setup } = await movedSetup(t);
  const lines = setup.read('halos/server.env').split('\n');
  const isPlain = (line: string) => /^(#.*|HALO_\w+=[^\s$"'\\]*|)$/.test(line);
  t.strictSame(
    lines.filter((line) => !isPlain(line)),
    [],
    'systemd reads each line as a shell does',
  );
});

t.test('a setup that the chart cannot run is rejected with the cause', async (t) => {
  const onFiles = await NewSetup.init(t, ['anthropic']);
  matches(t, await onFiles.run('halo', 'chart', 'values'), { code: 2, err: /move-to-postgres/ });
  for (const [file, content, err] of [
    ['policy/my rules.cedar', '', /"my rules.cedar"/],
    ['policy/large.cedar', '/'.repeat(1024 * 1024), /ConfigMap halos-policy .* 1 MiB/s],
    ['secrets/connections/team/a.secret', SECRET, /no folders/],
    ['server.env', 'HALO_SCIM_TOKEN_FILE=secrets/absent\n', /cannot read.*secrets\/absent/s],
  ] as const) {
    const { setup, write } = await movedSetup(t);
    write(file, content);
    matches(t, await setup.run('halo', 'chart', 'objects'), { code: 2, out: '', err }, file);
  }
});

t.test('the conversion warns of what stops working in a cluster', async (t) => {
  const { setup, write } = await movedSetup(t);
  const warnings = async () => (await setup.run('halo', 'chart', 'values')).err;
  t.notMatch(await warnings(), /gitSync|egress/);
  mkdirSync(join(setup.home, 'halos/data/policy'), { recursive: true });
  symlinkSync('../../policy', join(setup.home, 'halos/data/policy/current'));
  write('server.env', 'HALO_POLICY_DIR=data/policy/current\nHALO_EGRESS_LISTEN=0.0.0.0:8101\n');
  const later = await warnings();
  t.match(later, /server\.policy\.gitSync/);
  t.match(later, /halos-gateway-egress/);
});

t.test('the manual’s command copies the archives, and keeps those of the pods', async (t) => {
  const setup = await NewSetup.open(t);
  const files = { 'data/archive/old': 'old', 'data/archive/both': 'old', 'pod/both': 'new' };
  for (const [file, text] of Object.entries(files)) {
    mkdirSync(dirname(join(setup.home, file)), { recursive: true });
    writeFileSync(join(setup.home, file), text);
  }
  const [command = ''] = /tar -c .*/.exec(PAGE) ?? [];
  const local = command.replace(/kubectl exec .* -- /, '').replace('/halos/archive', 'pod');
  matches(t, await setup.spawn('sh', ['-c', local]), { code: 0, err: '' });
  t.strictSame([setup.read('pod/old'), setup.read('pod/both')], ['old', 'new']);
});

if (requirePrograms(t, 'helm')) {
  t.test('each setting of `halo init` and the tutorial has a value of its own', async (t) => {
    const { setup, write } = await movedSetup(t);
    setup.edit('halos/server.env', (text) =>
      text.replace(/^# (?=HALO_\w+=)/gm, '').replace('127.0.0.1/32', '10.0.0.0/8'),
    );
    write('server.env', `${TUTORIAL.match(/^HALO_\w+=.*$/gm)!.join('\n')}\n`);
    for (const file of ['secrets/proxy-key', 'secrets/oidc-client-secret', 'company-ca.pem']) {
      write(file, SECRET);
    }
    write('secrets/sinks.yaml', 'sinks: []\n');
    const { values, options, read, named } = await convert(setup);
    t.notMatch(values, /extraArgs/);
    t.notOk(values.includes(SECRET));
    const given = new Map([...options].map(([name, value]) => [environmentName(name), value]));
    for (const [, name = '', value] of setup.read('halos/server.env').matchAll(/^(\w+)=(.*)$/gm)) {
      if (name.endsWith('_FILE'))
        t.equal(read(given.get(name)), setup.read(`halos/${value}`), name);
      else if (name.endsWith('_DIR')) t.match(given.get(name), /^\/halos\//, name);
      else if (name === 'HALO_POLICY_EDITS') t.notOk(given.has(name), 'a ConfigMap is read-only');
      else if (name === 'HALO_EXPECT_BACKUPS') t.notOk(given.has(name), 'pods have no timer');
      else if (name !== 'HALO_SHUTDOWN_GRACE') t.equal(given.get(name), value, name);
    }
    const gateway = named('StatefulSet', 'halos-gateway')['spec'].template.spec;
    t.ok(gateway.containers[0].args.includes('--shutdown-grace=300s'));
    t.equal(gateway.terminationGracePeriodSeconds, 315);
  });

  t.test('other options, and the files that files name, reach the pods', async (t) => {
    const { setup, write } = await movedSetup(t);
    const hookSecret = join(setup.home, 'halos/secrets/hook');
    const files = ['a/key', 'b/key', 'ca.pem', 'scim', 'hook', 'connections/docs.secret'];
    for (const file of files) write(`secrets/${file}`, `${SECRET} ${file}`);
    write('secrets/database-url', '&sslrootcert=secrets%2Fca.pem');
    write('secrets/sinks.yaml', '[{name: siem, secretFile: a/key, headerFiles: {Token: b/key}}]');
    write('server.env', 'HALO_AUDIT_SINKS_FILE=secrets/sinks.yaml\nHALO_SESSION_IDLE=1h\n');
    write('server.env', 'HALO_SCIM_TOKEN_FILE=secrets/scim\nHALO_DATABASE_POOLED=true\n');
    write('server.env', 'HALO_DATABASE_INSECURE_TLS=false\nHALO_LISTEN=127.0.0.1:1\n');
    write('policy/releases.yaml', `webhooks: [{secretFile: "${hookSecret}"}]\n`);
    write('gateway.yaml', 'mcp: [{name: a, keyFile: secrets/a/key, url: "http://localhost"}]\n');
    write('price-catalog.json', '{}');
    const utf16 = Buffer.from('\ufeff// Saved on Windows.\r\n', 'utf16le');
    write('policy/own.cedar', utf16);
    const { values, warnings, objects, options, read, files: mounted } = await convert(setup);

    t.notOk((values + warnings).includes(SECRET));
    const [sink] = parse(read(options.get('audit-sinks-file'))!);
    t.equal(read(`/halos/secrets/${sink.secretFile}`), `${SECRET} a/key`);
    t.equal(read(`/halos/secrets/${sink.headerFiles.Token}`), `${SECRET} b/key`);
    t.equal(read(options.get('scim-token-file')), `${SECRET} scim`);
    t.equal(read(hookSecret), `${SECRET} hook`);
    const docsSecret = `${options.get('connection-files-dir')}/docs.secret`;
    t.equal(read(docsSecret), `${SECRET} connections/docs.secret`);
    t.strictSame(Object.keys(mounted['halos-connection-files']!), ['docs.secret']);
    const url = new URL(read(options.get('database-url-file'))!);
    t.equal(read(url.searchParams.get('sslrootcert')!), `${SECRET} ca.pem`);
    const names = ['session-idle', 'database-pooled', 'database-insecure-tls', 'listen'];
    t.strictSame(
      names.map((name) => options.get(name)),
      ['1h', '', undefined, '0.0.0.0:8080'],
    );

    const config = mounted['halos-gateway-config']!;
    t.strictSame(Object.keys(config).sort(), ['gateway.yaml', 'price-catalog.json', 'prices.yaml']);
    const { keyFile } = parse(config['gateway.yaml']!).mcp[0];
    t.equal(mounted['halos-gateway-secrets']![keyFile], `${SECRET} a/key`);
    const maps = manifestsIn(objects).filter(({ kind }) => kind === 'ConfigMap');
    t.notOk(JSON.stringify(maps).includes(SECRET));
    const policy = maps.find(({ metadata }) => metadata.name === 'halos-policy')!;
    t.equal(policy['binaryData']['own.cedar'], utf16.toString('base64'));
    t.equal(policy['data']['tests.yaml'], setup.read('halos/policy/tests.yaml'));
    matches(t, warnings, containing('loopback'));
  });
}
