#!/usr/bin/env node
/** The `halo-shadow` program: replays production requests on other models, within a budget. */

import { runHaloShadow } from '#apps/shadow/commands/program.js';
import { processConsole } from '#command-line/program/console.js';

process.exitCode = await runHaloShadow(process.argv.slice(2), processConsole());
