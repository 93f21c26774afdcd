#!/usr/bin/env node
import { runHaloServer } from '#apps/server/commands/program.js';
/** The `halo-server` command: runs a server or a demo, and migrates or imports data. */
import { processConsole } from './program/console.js';

process.exitCode = await runHaloServer(process.argv.slice(2), processConsole());
