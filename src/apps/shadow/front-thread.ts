import { serveShadowFront } from './serve-front.js';
import { Worker } from './worker.js';

await serveShadowFront((options) => new Worker(options));
