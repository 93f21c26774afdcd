/** The type of the module that `scripts/bundle-opencode-plugin.mjs` generates in `dist`. */

/** The files of `plugin/`, as the text of one ES module. */
export declare const PLUGIN_BUNDLE: string;
