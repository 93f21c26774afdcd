#!/usr/bin/env node
/** The `halo` program: sets up and runs a local Halos, and manages a running server. */

import { runHalo } from '#apps/halo/program.js';
import { processConsole } from '#command-line/program/console.js';

process.exitCode = await runHalo(process.argv.slice(2), processConsole());
