/** Which prices an unattended download may change. */

import { readFileSync } from 'node:fs';
import t from 'tap';
import { dependencyVersion } from '#command-line/program/version.js';
import { type CatalogData, parseCatalogData } from '#pricing/catalog-data.js';
import { BUNDLED_CATALOG } from '#pricing/catalog-file.js';
import { CATALOG_PACKAGE } from '#pricing/catalog-providers.js';
import { type ReviewedPrices, reviewDownload } from '#pricing/download-review.js';
import { movedPrices } from '#pricing/price-moves.js';
import { PUBLISHED_PRICES_URL } from '#pricing/price-source.js';
import { PriceCatalog } from '#pricing/published-prices.js';
import { listedModel, priceData } from '../fixtures/gateway/price-data.js';
import { matches } from '../fixtures/match.js';

/** Its input costs $5. */
const KNOWN = 'claude-opus-4-8';
const NEW = 'claude-opus-9';
const nowMs = Date.parse('2027-01-01');
const review = (data: unknown, previous: CatalogData = []) =>
  reviewDownload(data, { installed: undefined, previous, nowMs });
const inputOf = (download: CatalogData, model: string) =>
  new PriceCatalog([], nowMs).withDownload(download).price('anthropic', model)?.entry.input;
const from = (day: string | undefined, input: number) => ({
  ...(day && { constraint: { type: 'start_date', start_date: day } }),
  prices: { input_mtok: input, output_mtok: 20, cache_read_mtok: 0.5, web_searches_kcount: 10 },
});

t.test('the bundled catalog’s date belongs to its version', async (t) => {
  t.equal(BUNDLED_CATALOG.version, dependencyVersion(CATALOG_PACKAGE), 'update BUNDLED_CATALOG');
});

t.test('prices are downloaded from the URL that the manual gives', async (t) => {
  const page = readFileSync('docs/reference/providers.md', 'utf8');
  t.ok(page.split('\n').includes(PUBLISHED_PRICES_URL));
});

t.test('small changes cannot add up, and a skipped model keeps its last good price', async (t) => {
  const first = review(priceData(listedModel(KNOWN, 1)));
  const second = review(priceData(listedModel(KNOWN, 0.2)), first.providers);
  t.equal(inputOf(second.providers, KNOWN), 1);
  matches(t, second.skipped, [
    /input price of anthropic.claude-opus-4-8 changes from \$5 to \$0.2/,
  ]);
});

t.test('one doubtful entry is skipped, and the others apply', async (t) => {
  const brief = [from(undefined, 5), from('2027-02-01', 0.01), from('2027-03-01', 5)];
  const tier = { when: { service_tier: 'cheap' }, prices: { input_mtok: 0.01 } };
  for (const [entry, reason] of [
    [listedModel(KNOWN, 'five'), /input_mtok must be/],
    [listedModel(KNOWN, 5, { prices: brief }), /to \$0.01/],
    [listedModel(KNOWN, 5, { price_variants: [tier] }), /tiers.cheap.input/],
    [listedModel(KNOWN, 5, { prices: { input_mtok: 5, output_mtok: 20 } }), /cached input/],
    [listedModel('claude-opus-8', 0.004), /to \$0.004/],
    [listedModel('claude-novel', 0, { prices: {} }), /is free/],
    [listedModel('claude-novel', 1, { match: { starts_with: 'claude' } }), /would also match/],
  ] as const) {
    const { providers, skipped } = review(priceData(entry, listedModel(NEW, 3)));
    matches(t, skipped, [reason]);
    t.strictSame(
      providers.flatMap(({ models }) => models.map(({ id }) => id)),
      [NEW],
    );
  }
});

t.test('no rule gives a known model another’s price', async (t) => {
  const dated = `${KNOWN}-20260101`;
  const { providers } = review(
    priceData(
      listedModel('bargain', 0.01, { match: { equals: dated } }),
      listedModel('claude-haiku-4-5', 2, { match: { contains: 'claude' } }),
    ),
  );
  t.strictSame(
    [KNOWN, dated, 'claude-haiku-4-5'].map((model) => inputOf(providers, model)),
    [5, 5, 2],
  );
});

t.test('older data is rejected, but newer data can withdraw an announced price', async (t) => {
  const raised = listedModel(KNOWN, 5, { prices: [from(undefined, 4), from('2026-09-01', 6)] });
  const latest = listedModel(NEW, 3);
  const installed = {
    providers: parseCatalogData(priceData(raised, latest)),
    predatesRelease: false,
  };
  const after = (...models: { id: string }[]) =>
    reviewDownload(priceData(listedModel(KNOWN, 4), ...models), { installed, previous: [], nowMs });
  t.throws(() => after(), /older than the installed catalog/);
  matches(t, after(latest).skipped, [/has had since 2026-09-01/]);
  t.equal(inputOf(after(latest, listedModel('claude-opus-10', 3)).providers, KNOWN), 4);
});

t.test('only data with further models can undo the last download', async (t) => {
  const dated = listedModel(KNOWN, 5, { prices: [from(undefined, 4), from('2026-12-01', 3)] });
  const first = review(priceData(dated));
  for (const [data, reason] of [
    [priceData(), /returns anthropic.claude-opus-4-8 to its price before the last download/],
    [priceData(listedModel(KNOWN, 4)), /has had since 2026-12-01/],
  ] as const) {
    const { providers, skipped } = review(data, first.providers);
    matches(t, skipped, [reason]);
    t.equal(inputOf(providers, KNOWN), 3);
  }
  t.equal(inputOf(review(priceData(listedModel(NEW, 3)), first.providers).providers, KNOWN), 5);
});

t.test('a lagging mirror cannot return to an earlier download', async (t) => {
  const after = (last: ReviewedPrices, ...models: { id: string }[]) => {
    const history = { previouslyAdded: last.added, previouslyReplaced: last.replaced };
    const basis = { installed: undefined, previous: last.providers, nowMs, ...history };
    return reviewDownload(priceData(...models), basis);
  };
  const second = after(review(priceData(listedModel(KNOWN, 4))), listedModel(KNOWN, 3));
  for (const retired of [[], [listedModel('claude-opus-2', 5)], [listedModel('claude-old-1', 5)]]) {
    const { providers, skipped } = after(second, listedModel(KNOWN, 4), ...retired);
    matches(t, skipped, [/to the price of an earlier download/]);
    t.equal(inputOf(providers, KNOWN), 3);
  }
  t.equal(inputOf(after(second, listedModel(KNOWN, 4), listedModel(NEW, 3)).providers, KNOWN), 4);
});

t.test('a model that newer data withdraws does not block later downloads', async (t) => {
  let last = review(priceData(listedModel(NEW, 3)));
  const next = (data: unknown, isNewSource = false) => {
    const previous = { previous: last.providers, previouslyAdded: last.added };
    return reviewDownload(data, { installed: undefined, nowMs, isNewSource, ...previous });
  };
  t.throws(() => next(priceData()), /older than the last download/);
  const newer = priceData(listedModel('claude-haiku-9', 1));
  t.equal(inputOf(next(newer, true).providers, NEW), undefined, 'a new source drops it');
  t.strictSame(next(newer, true).replaced, [], 'the source may list it later, at the same price');
  last = next(newer);
  t.strictSame(next(newer), last);
});

t.test('a model that loses a tier, its long context or a tool keeps its prices', async (t) => {
  const { prices } = from(undefined, 3);
  const long = { ...prices, input_mtok: { base: 3, tiers: [{ start: 200_000, price: 6 }] } };
  const flex = [{ when: { service_tier: 'flex' }, prices: { input_mtok: 2 } }];
  const full = priceData(listedModel(NEW, 3, { prices: long, price_variants: flex }));
  const bare = priceData(
    listedModel(NEW, 2, { prices: { ...prices, input_mtok: 2, web_searches_kcount: null } }),
  );
  const installed = { providers: parseCatalogData(full), predatesRelease: false };
  const reason = /claude-opus-9 has lost its prices for longContext, tiers.flex, tools.web_search/;
  const sinceInstalled = reviewDownload(bare, { installed, previous: [], nowMs });
  matches(t, sinceInstalled, { providers: [], skipped: [reason] });
  const sinceDownload = review(bare, review(full).providers);
  matches(t, sinceDownload.skipped, [reason]);
  t.equal(inputOf(sinceDownload.providers, NEW), 3);
});

t.test('a change is described by the prices that moved', async (t) => {
  const modelOf = (more: object) =>
    parseCatalogData(priceData(listedModel(NEW, 5, more)))[0]!.models.at(-1)!;
  const raised = modelOf({ prices: [from(undefined, 4), from('2027-02-01', 6)] });
  matches(
    t,
    movedPrices(modelOf({}), raised),
    /^input \$5 -> \$4, input from 2027-02-01 none -> \$6,/,
  );
  matches(t, movedPrices(undefined, modelOf({})), /^new model: input \$5, output \$20, /);
});
