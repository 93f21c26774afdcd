#!/usr/bin/env node
/** The `halo-server` command: runs a server or a demo, and migrates or imports data. */

import { runHaloServer } from '#apps/server/commands/program.js';
import { processConsole } from '#command-line/program/console.js';

process.exitCode = await runHaloServer(process.argv.slice(2), processConsole());
