#!/usr/bin/env node
/** The `halo` program: sets up and runs a local Halos, and manages a running server. */
import { processConsole } from '../command-line/console.js';
import { runHalo } from './halo/program.js';

process.exitCode = await runHalo(process.argv.slice(2), processConsole());
