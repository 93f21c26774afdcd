/** Parsing and validation of the shadow configuration file. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { readShadowConfig } from '#apps/shadow/config.js';
import { matches } from '../../fixtures/match.js';

const CANDIDATE = `
  - name: small
    url: https://models.example/v1
    model: small-1
    keyFile: small.key
    inputPrice: 150000
    outputPrice: 600000
    maxOutputTokens: 1000
`;
const CONFIG = `limit: 5000000\ncandidates:${CANDIDATE}`;

t.test('defaults are applied, and key files are read as editors save them', async (t) => {
  const folder = t.testdir({ 'shadow.yaml': CONFIG });
  const path = join(folder, 'shadow.yaml');
  for (const saved of ['sk-1', 'sk-1\n', 'sk-1\r\n', '\uFEFFsk-1\r\n', '# mine\nsk-1\n']) {
    writeFileSync(join(folder, 'small.key'), saved, { mode: 0o600 });
    const config = await readShadowConfig(path, (file) => t.fail(file));
    t.equal(config.candidates[0]?.key, 'sk-1', JSON.stringify(saved));
  }
  writeFileSync(
    path,
    CONFIG.replace('5000000', () => '$5'),
  );
  matches(t, await readShadowConfig(path, () => undefined), {
    limit: 5_000_000,
    retentionMs: 30 * 86_400_000,
    production: null,
    candidates: [{ name: 'small', sample: 1, timeoutMs: 60_000, outputLimit: 'max_tokens' }],
  });
  writeFileSync(path, `${CONFIG}retention: 1min\n`);
  matches(t, await readShadowConfig(path, () => undefined), { retentionMs: 60_000 });
});

t.test('prices come from the candidate or else from the price file', async (t) => {
  const listed = CANDIDATE.replace('small\n', 'listed\n')
    .replace(/.*Price.*\n/g, '')
    .replace('/v1', '/deployments/a?api-version=1');
  const folder = t.testdir({
    'shadow.yaml': `${CONFIG}    cachedInputPrice: 75000${listed}pricesFile: prices.yaml\n`,
    'prices.yaml': 'prices: {small-1: {input: 1, output: 2}}',
    'small.key': 'sk-1',
  });
  const { candidates } = await readShadowConfig(join(folder, 'shadow.yaml'), () => undefined);
  t.strictSame(
    candidates.map(({ price }) => price),
    [
      { input: 0.15, output: 0.6, cacheRead: 0.075 },
      { input: 1, output: 2 },
    ],
  );
});

t.test('a key that others can read causes a warning', async (t) => {
  const folder = t.testdir({ 'shadow.yaml': CONFIG });
  writeFileSync(join(folder, 'small.key'), 'sk-1\n', { mode: 0o644 });
  const warned: string[] = [];
  await readShadowConfig(join(folder, 'shadow.yaml'), (file) => warned.push(file));
  t.strictSame(warned, [join(folder, 'small.key')]);
});

t.test('a number with a dot as thousands separator is accepted with a warning', async (t) => {
  const folder = t.testdir({ 'shadow.yaml': CONFIG.replace('Tokens: 1000', 'Tokens: 4.000') });
  writeFileSync(join(folder, 'small.key'), 'sk-1\n', { mode: 0o600 });
  const warned: string[] = [];
  const config = await readShadowConfig(join(folder, 'shadow.yaml'), (_, why) => warned.push(why));
  t.equal(config.candidates[0]?.maxOutputTokens, 4);
  matches(t, warned, [/^Line 9: 4.000 is parsed as 4/]);
});

t.test('an error names its line and contains no secret', async (t) => {
  const wrong: Readonly<Record<string, readonly [text: string, message: RegExp]>> = {
    empty: ['', /has no content/],
    'no-candidates': ['limit: $1\ncandidates: []\n', /no candidate/],
    'no-limit': [CONFIG.replace(/^limit.*\n/, ''), /limit: missing/],
    misspelt: [CONFIG.replace('inputPrice', 'inputprice'), /line \d+: .*unknown key|missing/],
    price: [CONFIG.replace('150000', '0.15'), /line \d+: .*integer in microusd/],
    'price-in-dollars': [CONFIG.replace('600000', '15'), /outputPrice: .*one dollar is 1000000/],
    'limit-in-dollars': [CONFIG.replace('5000000', '5'), /limit: .*one dollar is 1000000/],
    unpriced: [
      CONFIG.replace(/.*Price.*\n/g, ''),
      /small needs inputPrice and outputPrice, or an entry/,
    ],
    'half-priced': [CONFIG.replace(/.*outputPrice.*\n/, ''), /small needs both/],
    'no-prices': [`${CONFIG}pricesFile: gone.yaml\n`, /gone.yaml cannot be read/],
    duration: [`${CONFIG}retention: 30\n`, /retention: must be a duration such as 30d/],
    long: [`${CONFIG}retention: 900d\n`, /retention must be 1min to 90d/],
    slow: [`${CONFIG}    timeout: 1h\n`, /timeout of small must be 1s to 5min/],
    twice: [`${CONFIG}${CANDIDATE.slice(1)}`, /duplicate candidate name/],
    url: [CONFIG.replace('https://', 'https://me:hunter2@'), /url: must be an http/],
    'whole-url': [CONFIG.replace('/v1', '/v1/chat/completions/'), /url: must not include \/chat/],
    documents: [`${CONFIG}---\n${CONFIG}`, /line \d+: --- starts a second YAML document/],
    'no-key': [CONFIG.replace('small.key', 'no.key'), /no.key contains no key/],
    key: [
      CONFIG.replace('small.key', 'two.key'),
      /two.key cannot be used \(line 2 is an extra line/,
    ],
    gone: [CONFIG.replace('small.key', 'gone.key'), /gone.key cannot be used \(ENOENT/],
  };
  const files = Object.fromEntries(Object.entries(wrong).map(([name, [text]]) => [name, text]));
  const folder = t.testdir({
    ...files,
    'small.key': 'sk-1\n',
    'two.key': 'sk-1\nsk-2\n',
    'no.key': '\n',
  });
  for (const [name, [, message]] of Object.entries(wrong)) {
    const error = await readShadowConfig(join(folder, name), () => undefined).catch(
      (one: Error) => one,
    );
    matches(t, error, { code: 'shadow_config_invalid', message }, name);
    t.notMatch(String(error), /sk-\d|hunter2/);
  }
});
