/**
 * Measures the share of the corpus's secrets that the recognizer finds, in each half. With a
 * directory in which `@secretlint/core` and `@secretlint/secretlint-rule-preset-recommend` are
 * installed, it also measures secretlint.
 *
 * Usage: node dist/load/accidents/secret-share.js [SECRETLINT_DIRECTORY]
 */
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { locateCredentials } from '#secrets/credentials.js';
import { type MarkedSecret, type SecretSample, secretCorpus } from '../data/secret-corpus.js';

/** Each seed fills the same templates with other values. */
const SEEDS = Array.from({ length: 10 }, (_, index) => `published ${index}`);

/** Returns the secrets of a sample that it finds. */
type Scanner = (sample: SecretSample) => Promise<MarkedSecret[]>;

interface Secretlint {
  lintSource(input: object): Promise<{ messages: { range: [number, number] }[] }>;
}

/** A secret counts only if one occurrence covers all its characters. */
function halos(guardsByContent: boolean): Scanner {
  return async ({ text, secrets }) => {
    const hidden = locateCredentials(text).filter(
      (one) => guardsByContent || !one.needsContentGuard,
    );
    return secrets.filter(({ start, end }) =>
      hidden.some((one) => one.start <= start && one.end >= end),
    );
  };
}

/** Because secretlint only reports, a secret counts if a report touches any of its characters. */
function secretlint(directory: string): Scanner {
  const load = createRequire(resolve(directory, 'package.json'));
  const core: Secretlint = load('@secretlint/core');
  const id = '@secretlint/secretlint-rule-preset-recommend';
  const config = { rules: [{ id, rule: load(id).creator }] };
  return async ({ command, text, secrets }) => {
    // Some of its rules apply only to files of certain names.
    const filePath = command.startsWith('cat ') ? command.split(' ').at(-1) : 'output.txt';
    const ext = /\.\w+$/.exec(filePath ?? '')?.[0] ?? '';
    const source = { content: text, filePath, ext, contentType: 'text' };
    const { messages } = await core.lintSource({ source, options: { config } });
    return secrets.filter(({ start, end }) =>
      messages.some(({ range }) => range[0] < end && range[1] > start),
    );
  };
}

async function shareOf(scan: Scanner, samples: readonly SecretSample[]): Promise<string> {
  let found = 0;
  let total = 0;
  for (const sample of samples) {
    found += (await scan(sample)).length;
    total += sample.secrets.length;
  }
  return `${((100 * found) / total).toFixed(1)}% (${found} of ${total})`;
}

const [secretlintDirectory] = process.argv.slice(2);
const scanners = new Map([
  ['Halos', halos(true)],
  ['Halos, for a hook that guards files by name', halos(false)],
]);
if (secretlintDirectory !== undefined) scanners.set('secretlint', secretlint(secretlintDirectory));
const corpus = SEEDS.flatMap(secretCorpus);
const heldOut = corpus.filter(({ isHeldOut }) => isHeldOut);
const tuning = corpus.filter(({ isHeldOut }) => !isHeldOut);
for (const [name, scan] of scanners) {
  console.log(name);
  console.log(`  held-out half: ${await shareOf(scan, heldOut)}`);
  console.log(`  tuning half: ${await shareOf(scan, tuning)}`);
}
