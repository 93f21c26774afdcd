#!/usr/bin/env node
import { runHaloGateway } from '#apps/gateway/commands/program.js';
/** The `halo-gateway` program: applies kills, budgets and policies to models, tools and egress. */
import { processConsole } from './program/console.js';

process.exitCode = await runHaloGateway(process.argv.slice(2), processConsole());
