/** A small sample of the simulation in `company-*.long`. */
import { testTargets } from './targets.js';

testTargets([60], [0.1, 0.5], (situation) => (situation === 'failingIsStopped' ? 25 : 6));
