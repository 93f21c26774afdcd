/** Which prices an unattended download may change. */
import t from 'tap';
import { dependencyVersion } from '#cli/program/version.js';
import { type CatalogData, parseCatalogData } from '#pricing/catalog-data.js';
import { BUNDLED_CATALOG, CATALOG_PACKAGE } from '#pricing/catalog-file.js';
import { reviewDownload } from '#pricing/download-review.js';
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
  prices: { input_mtok: input, output_mtok: 20, cache_read_mtok: 0.5 },
});

t.test('the bundled catalog’s date belongs to its version', async (t) => {
  t.equal(BUNDLED_CATALOG.version, dependencyVersion(CATALOG_PACKAGE), 'update BUNDLED_CATALOG');
});

t.test('small changes cannot add up, and a skipped model keeps its last good price', async (t) => {
  const first = review(priceData(listedModel(KNOWN, 1)));
  const second = review(priceData(listedModel(KNOWN, 0.2)), first.providers);
  t.equal(inputOf(second.providers, KNOWN), 1);
  matches(t, second.skipped, [
    /input price of anthropic.claude-opus-4-8 changes from \$5 to \$0.2/,
  ]);
  t.strictSame(review(priceData(), first.providers), { providers: [], skipped: [] });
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
