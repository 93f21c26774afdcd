#!/usr/bin/env node
/** The `halo-gateway` program: applies kills, budgets and policies to models, tools and egress. */
import { processConsole } from '../command-line/console.js';
import { runHaloGateway } from './halo-gateway/program.js';

process.exitCode = await runHaloGateway(process.argv.slice(2), processConsole());
