#!/usr/bin/env node
/** The `halo-server` command: runs a server or a demo, and migrates or imports data. */
import { processConsole } from '../command-line/console.js';
import { runHaloServer } from './halo-server/program.js';

process.exitCode = await runHaloServer(process.argv.slice(2), processConsole());
