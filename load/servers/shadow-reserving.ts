/**
 * A variant of `halo-shadow serve` whose HTTP thread reserves jobs without calling any model. Takes
 * the same options.
 */
import { Command } from 'commander';
import { declareOptions, gatherOptions } from '../../src/command-line/option-table.js';
import { runService } from '../../src/service/run-service.js';
import { readShadowOptions, SHADOW_OPTIONS } from '../../src/shadow/options.js';
import { ShadowService } from '../../src/shadow/shadow-service.js';

const command = new Command();
declareOptions(command, SHADOW_OPTIONS);
command.parse();
const options = readShadowOptions(gatherOptions(command, SHADOW_OPTIONS, {}));
const entry = new URL('./shadow-reserving-thread.js', import.meta.url);
process.exitCode = await runService(options, (log) => new ShadowService(options, log, entry));
