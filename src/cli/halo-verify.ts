#!/usr/bin/env node
/** The `halo-verify` command: verifies an audit log without contacting its server. */
import { processConsole } from '../command-line/console.js';
import { runHaloVerify } from './halo-verify/program.js';

process.exitCode = await runHaloVerify(process.argv.slice(2), processConsole(), {
  isTerminal: process.stderr.isTTY === true,
});
