#!/usr/bin/env node
/** The `halo-verify` command: verifies an audit log without contacting its server. */

import { runHaloVerify } from '#apps/verify/program.js';
import { processConsole } from '#command-line/program/console.js';

process.exitCode = await runHaloVerify(process.argv.slice(2), processConsole(), {
  isTerminal: process.stderr.isTTY === true,
});
