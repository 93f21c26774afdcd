/** `server.env` means to `halo up` what it means to a shell. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { runHalo } from '#apps/halo/program.js';
import { readAssignments } from '#command-line/files/environment-file.js';
import { matches, throwsWith } from '../../fixtures/match.js';
import { mustRunSync } from '../../fixtures/programs/child.js';
import { runInProcess } from '../../fixtures/programs/run-in-process.js';

const ENVIRONMENT = { HOME: '/srv/ann lee', ROOT: '/srv' };

t.test('a value is the one that a shell assigns', async (t) => {
  for (const text of [
    'A=data/server # nightly',
    'A=data/server\t# it is "safe"',
    'A=data#1',
    'A=#1',
    'A= # none',
    '  export A=b;',
    'A="b # c" # d',
    "A='$ROOT \\'",
    'A="$ROOT/\\$a\\b\\""',
    'A=b\\ c"d"\'e\'',
    'A=$ROOT/a$',
    `B=b\nA=\${B}c`,
    'A=~/data',
    'A="~/data"',
  ]) {
    const script = `${text}\nprintf %s "$A"`;
    const expected = mustRunSync('/bin/sh', ['-c', script], { env: ENVIRONMENT });
    t.equal(readAssignments(text, ENVIRONMENT).at(-1)?.value, expected, text);
    t.equal(readAssignments(`${text}\r\n`, ENVIRONMENT).at(-1)?.value, expected, 'with CRLF');
  }
});

t.test('a line that is more than an assignment is rejected with its cause', async (t) => {
  for (const [text, message] of [
    ['A = b', /expected NAME=value/],
    ['A=my data', /needs quotes/],
    ['A=b&c', /needs quotes/],
    ['A="b', /must end on its line/],
    ['A=b\\', /must end on its line/],
    ['A="$(pwd)"', /is not supported/],
    ['A=`pwd`', /is not supported/],
    ["A=$'data'", /is not supported/],
    ['A=~ann/data', /is not supported/],
    ['A=$MISSING/data', /MISSING is not set/],
  ] as const) {
    throwsWith(t, () => readAssignments(`\n${text}`, ENVIRONMENT), { line: 2, message }, text);
  }
});

t.test('a usual variable for a proxy or CA is rejected with what replaces it', async (t) => {
  const setup = t.testdir();
  for (const [name, err] of [
    ['https_proxy', /line 1: https_proxy is not an option.* HALO_OUTBOUND_PROXY.* gateway\.yaml/],
    ['NO_PROXY', /HALO_OUTBOUND_NO_PROXY/],
    ['SSL_CERT_FILE', /HALO_OUTBOUND_CA_FILE/],
    ['NODE_EXTRA_CA_CERTS', /HALO_OUTBOUND_CA_FILE.* environment of halo up/],
    ['HALO_OUTBOUND_HTTPS_PROXIES', /is not an option of the server\n/],
  ] as const) {
    writeFileSync(join(setup, 'server.env'), `${name}=value\n`);
    matches(t, await runInProcess(runHalo, ['up', setup]), { exitCode: 2, err }, name);
  }
});
