/**
 * The `halo-shadow` commands that read results: `export-pairs`, `decrypt-pairs`, `compare` and
 * `budget`, as well as `demo`. A pair is a production response with one candidate model's response
 * to the same request.
 */

import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { BudgetReader } from '#actors/budgets/reading.js';
import type { ShadowBudgetStatus } from '#actors/shadow-budget/contract.js';
import { budgetOf, spendOf } from '#actors/shadow-budget/state.js';
import { operation } from '#client/api/operations.js';
import { DATA_OPTIONS, givenPath } from '#command-line/options/data-location.js';
import type { GivenOptions, OptionSpec } from '#command-line/options/option-table.js';
import { type Console, factsText } from '#command-line/program/console.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { fixedDollars } from '#runtime/text/dollars.js';
import { systemClock } from '#runtime/time/clock.js';
import { type Compared, Comparison, comparisonText } from '../comparison.js';
import { readShadowConfig } from '../config.js';
import { CONFIG_OPTION, readScope, SCOPE_OPTION } from '../options.js';
import { readPairKeys } from '../pair-keys.js';
import {
  decryptLine,
  exportedLines,
  pairsIn,
  positionAfter,
  storedPairs,
} from '../stored-pairs.js';
import { queryWorker, WORKER_OPTIONS, withStore } from './data-sources.js';

export interface ShadowCommand {
  readonly name: string;
  readonly description: string;
  readonly options: ReadonlyArray<OptionSpec<string>>;
  readonly run: (given: GivenOptions<string>, console: Console) => Promise<void>;
}

const JSON_OPTION = { name: 'json', help: 'Print JSON instead of a table' };

const exportPairs: ShadowCommand = {
  name: 'export-pairs',
  description: 'Export stored pairs as JSON Lines, oldest first, without decrypting them',
  options: [
    { name: 'candidate', value: 'NAME', help: 'Only pairs of this candidate' },
    { name: 'after', value: 'ID', help: 'Only pairs stored after this pair' },
    ...DATA_OPTIONS,
  ],
  run: async (given, console) => {
    const candidate = given.text('candidate');
    const after = given.text('after');
    await withStore(given, async (store) => {
      const filter = {
        ...(candidate === undefined ? {} : { candidate }),
        ...(after === undefined ? {} : { after: await positionAfter(store, after) }),
      };
      let isEmpty = true;
      for await (const line of exportedLines(store, filter)) {
        isEmpty = false;
        if (!(await writeOut(console, line))) return;
      }
      // Without this, a mistyped name would go unnoticed when the output is redirected.
      if (isEmpty) console.err('No matching pairs.\n');
    });
  },
};

const decryptPairs: ShadowCommand = {
  name: 'decrypt-pairs',
  description: 'Decrypt the output of export-pairs',
  options: [
    {
      name: 'pair-key-file',
      value: 'FILE',
      help: 'File with every key that was used to encrypt the pairs',
    },
  ],
  run: (given, console) => decryptLines(process.stdin, givenPath(given, 'pair-key-file'), console),
};

/** Decrypts an export line by line, so it can be any size. Stops at the first line that fails. */
async function decryptLines(
  input: Readable,
  keyFile: string | undefined,
  console: Console,
): Promise<void> {
  const keys = keyFile === undefined ? [] : await readPairKeys(keyFile);
  let number = 0;
  for await (const line of createInterface({ input, crlfDelay: Number.POSITIVE_INFINITY })) {
    number += 1;
    if (line.trim() === '') continue;
    if (!(await writeOut(console, `${decryptLine(line, number, keys)}\n`))) return;
  }
}

const compare: ShadowCommand = {
  name: 'compare',
  description: 'Compare each candidate with production by cost, latency and response length',
  options: [JSON_OPTION, ...WORKER_OPTIONS],
  run: async (given, console) => {
    const response = await queryWorker(given, operation('GET /api/v1/shadow-comparison'));
    const compared =
      response === undefined
        ? await withStore(given, async (store) => {
            const comparison = new Comparison();
            for await (const found of storedPairs(pairsIn(store))) comparison.add(found);
            return comparison.result();
          })
        : (response as { candidates: readonly Compared[] }).candidates;
    const text = JSON.stringify({ candidates: compared });
    console.out(given.on('json') ? `${text}\n` : comparisonText(compared));
  },
};

const budget: ShadowCommand = {
  name: 'budget',
  description: 'Show the amount spent on candidates and the remaining budget',
  options: [
    JSON_OPTION,
    SCOPE_OPTION,
    {
      ...CONFIG_OPTION,
      help: 'Configuration file with the limit; needed when reading storage directly',
    },
    ...WORKER_OPTIONS,
  ],
  run: async (given, console) => {
    const fromWorker = (await queryWorker(given, operation('GET /api/v1/shadow-budget'))) as
      | ShadowBudgetStatus
      | undefined;
    const status = fromWorker ?? (await readStoredStatus(given));
    const { limit, used, held } = status;
    const value = { ...status, remaining: Math.max(0, limit - used) };
    if (given.on('json')) {
      console.out(`${JSON.stringify(value)}\n`);
      return;
    }
    const dollars = (amount: number): string => fixedDollars(amount, 6);
    const facts: (readonly [string, string])[] = [
      ['budget', status.scope],
      ['limit', dollars(limit)],
      ['spent', `${dollars(used)}, of which ${dollars(held)} is not yet settled`],
      ['remaining', dollars(value.remaining)],
    ];
    console.out(factsText(facts));
  },
};

async function readStoredStatus(given: GivenOptions<string>): Promise<ShadowBudgetStatus> {
  const configFile = givenPath(given, 'config-file');
  if (configFile === undefined)
    throw new UsageError('specify --config-file, which contains the limit');
  const { limit } = await readShadowConfig(configFile, () => undefined);
  const scope = readScope(given);
  return withStore(given, async (store) => {
    const known = new Map([[scope, budgetOf(scope, limit)]]);
    const reader = new BudgetReader(store, () => known);
    const { used, held } = await reader.explain(spendOf(scope, 0), {
      storeTimeMs: systemClock.wallMs(),
    });
    return { scope, limit, used, held };
  });
}

const demo: ShadowCommand = {
  name: 'demo',
  description: 'Run a self-contained demo with a mock provider; leaves no files behind',
  options: [JSON_OPTION],
  run: async (given, console) => {
    // Loaded lazily, because no other command here needs a worker.
    const { runDemo } = await import('./demo.js');
    await runDemo(given.on('json'), console);
  },
};

/** Writes with backpressure. Returns false if the reader has gone. */
async function writeOut(console: Console, text: string): Promise<boolean> {
  console.out(text);
  return (await console.drained?.()) ?? true;
}

/** In help order. */
export const SHADOW_COMMANDS: readonly ShadowCommand[] = [
  exportPairs,
  decryptPairs,
  compare,
  budget,
  demo,
];
