/**
 * A variant of `halo-shadow serve` whose HTTP thread reserves jobs without calling any model. Takes
 * the same options.
 */
import { Command } from 'commander';
import { readShadowOptions, SHADOW_OPTIONS } from '#apps/shadow/options.js';
import { ShadowService } from '#apps/shadow/shadow-service.js';
import { declareOptions, gatherOptions } from '#command-line/options/option-table.js';
import { runService } from '#startup/run-service.js';

const command = new Command();
declareOptions(command, SHADOW_OPTIONS);
command.parse();
const options = readShadowOptions(gatherOptions(command, SHADOW_OPTIONS, {}));
const entry = new URL('./shadow-reserving-thread.js', import.meta.url);
process.exitCode = await runService(options, (log) => new ShadowService(options, log, entry));
