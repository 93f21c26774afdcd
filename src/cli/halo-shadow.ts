#!/usr/bin/env node
/** The `halo-shadow` program: replays production requests on other models, within a budget. */
import { processConsole } from '../command-line/console.js';
import { runHaloShadow } from './halo-shadow/program.js';

process.exitCode = await runHaloShadow(process.argv.slice(2), processConsole());
