/**
 * Reads and writes `price-catalog.json`. The catalog is the published list of model prices. One
 * version is bundled with Halos, and `halo prices update` installs a newer one in this file, next
 * to the operator's price file.
 */

import { dirname, join } from 'node:path';
import { hasCode, readText, whyUnreadable } from '#command-line/files/private-file.js';
import { dependencyVersion } from '#command-line/program/version.js';
import { replaceFile } from '#runtime/files/atomic-file.js';
import { parseObject } from '#runtime/json.js';
import { type CatalogData, parseCatalogData } from './catalog-data.js';
import { CATALOG_PACKAGE } from './catalog-providers.js';

export const CATALOG_FILE = 'price-catalog.json';

/** The bundled version of the package, and when it was published, because its data has no date. */
export const BUNDLED_CATALOG = { version: '0.4.3', publishedAt: '2027-01-07T19:43:50Z' };
const FORMAT = 1;
/** The largest catalog file that a gateway reads. */
const CATALOG_BYTES_MAX = 1024 * 1024;

export interface CatalogFile {
  readonly providers: CatalogData;
  /** Halos was upgraded after the file was written, so the bundled prices may be newer. */
  readonly predatesRelease: boolean;
  /** When an update last changed a price. */
  readonly updatedAtMs?: number | undefined;
}

/** Returns the date of the catalog. `installed` is undefined for the bundled one. */
export function catalogDateMs(installed: CatalogFile | undefined): number {
  return installed?.updatedAtMs ?? Date.parse(BUNDLED_CATALOG.publishedAt);
}

export function catalogPath(pricesPath: string): string {
  return join(dirname(pricesPath), CATALOG_FILE);
}

export function catalogText(providers: CatalogData, updatedAt: string): string {
  const bundled = dependencyVersion(CATALOG_PACKAGE);
  return `${JSON.stringify({ format: FORMAT, updatedAt, bundled, providers })}\n`;
}

/** Reads the catalog, if there is one. Throws an `Error` that names the file and the cause. */
export async function readCatalogFile(
  path: string,
  readFile = readText,
): Promise<CatalogFile | undefined> {
  try {
    const file = parseObject(await readFile(path));
    if (file?.['format'] !== FORMAT) throw new Error('it is not a price catalog');
    const providers = parseCatalogData(file['providers']);
    const updatedAtMs = Date.parse(String(file['updatedAt'])) || undefined;
    const predatesRelease = file['bundled'] !== dependencyVersion(CATALOG_PACKAGE);
    const isOlder = predatesRelease && (updatedAtMs ?? 0) < Date.parse(BUNDLED_CATALOG.publishedAt);
    return isOlder
      ? { providers: await withoutBundledModels(providers), predatesRelease }
      : { providers, updatedAtMs, predatesRelease };
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return undefined;
    const advice = 'delete it, and run `halo prices update` again';
    throw new Error(`${path} cannot be used (${whyUnreadable(error)}): ${advice}`);
  }
}

/** A download that is older than the bundled prices supplies only the models that those lack. */
async function withoutBundledModels(providers: CatalogData): Promise<CatalogData> {
  const { PriceCatalog } = await import('./published-prices.js');
  const bundled = new PriceCatalog();
  return providers.map(({ id, models }) => ({
    id,
    models: models.filter((model) => bundled.price(id, model.id) === undefined),
  }));
}

export async function saveCatalog(path: string, text: string): Promise<void> {
  try {
    if (Buffer.byteLength(text) > CATALOG_BYTES_MAX) throw new Error('it would exceed 1 MiB');
    const draft = await replaceFile(path, 0o644);
    await draft.write(text).catch(async (error: unknown) => {
      await draft.drop();
      throw error;
    });
    await draft.keep();
  } catch (error) {
    throw new Error(`cannot write ${path} (${whyUnreadable(error)})`);
  }
}
