/**
 * The entry point of the plugin that connects OpenCode to Halos. OpenCode has neither hook commands
 * nor a key helper, so the plugin runs those for it, as `halos.json` lists them.
 *
 * The files of this folder run inside OpenCode, and not in `halod`. The build bundles them into one
 * text (`scripts/bundle-opencode-plugin.mjs`), which `halod setup` installs as `plugins/halos.js`.
 * That text is the same on every machine, and for both major versions of OpenCode.
 */
import { IS_MANAGED } from './settings.js';
import { createHooks } from './version-1.js';
import { setup } from './version-2.js';

export const Halos = createHooks;

/** A machine can have the user's copy and the administrator's, whose IDs must differ. */
const id = IS_MANAGED ? 'halos.managed' : 'halos';

export default { id, server: Halos, setup };
