/** Keeps the packages in the bundler's reports, for the licenses and the bill of materials. */
import { readFile, writeFile } from 'node:fs/promises';

const PACKAGE_FOLDER = /node_modules\/(?:.*node_modules\/)?(?:@[^/]+\/)?[^/]+/;
const BUNDLES = ['programs', 'console'];

const listFile = (bundle) => `dist/.bundled-in-${bundle}.json`;

/** `bundle` is one of `BUNDLES`, and `metafiles` are the bundler's reports. */
export async function recordBundledPackages(bundle, metafiles) {
  const folders = metafiles
    .flatMap(({ inputs }) => Object.keys(inputs))
    .flatMap((path) => PACKAGE_FOLDER.exec(path) ?? []);
  await writeFile(listFile(bundle), JSON.stringify([...new Set(folders)]));
}

/** The folders of all bundled packages, such as `node_modules/jose`. */
export async function readBundledPackages() {
  const lists = await Promise.all(BUNDLES.map((bundle) => readFile(listFile(bundle), 'utf8')));
  return [...new Set(lists.flatMap((text) => JSON.parse(text)))];
}
