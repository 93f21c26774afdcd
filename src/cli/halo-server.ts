#!/usr/bin/env node
/** The `halo-server` command: runs a server and migrates its database. */
import { processConsole } from '../command-line/console.js';
import { runHaloServer } from './halo-server/program.js';

process.exitCode = await runHaloServer(process.argv.slice(2), processConsole());
