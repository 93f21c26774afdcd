#!/usr/bin/env node
import { runHalo } from '#apps/halo/program.js';
/** The `halo` program: sets up and runs a local Halos, and manages a running server. */
import { processConsole } from './program/console.js';

process.exitCode = await runHalo(process.argv.slice(2), processConsole());
