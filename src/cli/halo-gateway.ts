#!/usr/bin/env node
/** The `halo-gateway` program: applies kills, budgets and policies to models, tools and egress. */

import { runHaloGateway } from '#apps/gateway/commands/program.js';
import { processConsole } from '#command-line/program/console.js';

process.exitCode = await runHaloGateway(process.argv.slice(2), processConsole());
