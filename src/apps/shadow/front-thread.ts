/** Entry point of `halo-shadow`'s HTTP thread. Its code is in `serve-front.ts`. */

import { serveShadowFront } from './serve-front.js';
import { Worker } from './worker.js';

await serveShadowFront((options) => new Worker(options));
