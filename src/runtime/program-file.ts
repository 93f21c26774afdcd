/** Locates program files for code that the bundler may have moved to another file. */

const ROOT = '/dist/src/';

/** Returns the URL of a file, given relative to `dist/src`, as in `cli/halo.js`. */
export function programFile(path: string): URL {
  const here = import.meta.url;
  return new URL(path, here.slice(0, here.lastIndexOf(ROOT) + ROOT.length));
}
