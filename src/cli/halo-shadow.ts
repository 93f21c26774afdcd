#!/usr/bin/env node
import { runHaloShadow } from '#apps/shadow/commands/program.js';
/** The `halo-shadow` program: replays production requests on other models, within a budget. */
import { processConsole } from './program/console.js';

process.exitCode = await runHaloShadow(process.argv.slice(2), processConsole());
