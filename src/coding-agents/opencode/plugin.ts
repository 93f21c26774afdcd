/** The text of the plugin that `halod setup opencode` installs. Its source is in `plugin/`. */
// The build generates this module in `dist`, which the bundler reaches only by a subpath import.
import { PLUGIN_BUNDLE } from '#coding-agents/opencode/plugin-bundle.js';

/** Identifies the installed file, whichever version of `halod` wrote it. */
export const PLUGIN_MARK = '// Written by halod setup opencode.';

export const PLUGIN = `${PLUGIN_MARK} To remove it, add --undo to that command.\n${PLUGIN_BUNDLE}`;
