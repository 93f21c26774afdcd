#!/usr/bin/env node
import { runHaloVerify } from '#apps/verify/program.js';
/** The `halo-verify` command: verifies an audit log without contacting its server. */
import { processConsole } from './program/console.js';

process.exitCode = await runHaloVerify(process.argv.slice(2), processConsole(), {
  isTerminal: process.stderr.isTTY === true,
});
