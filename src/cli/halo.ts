#!/usr/bin/env node
/** The `halo` program: the command-line client for a running server. */
import { processConsole } from '../command-line/console.js';
import { runHalo } from './halo/program.js';

process.exitCode = await runHalo(process.argv.slice(2), processConsole());
