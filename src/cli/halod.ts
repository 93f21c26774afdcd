#!/usr/bin/env node
/** The `halod` program: enrolls this machine, reports its facts and rotates its credential. */
import { processConsole } from '../command-line/console.js';
import { runHalod } from './halod/program.js';

/** Set by the bundler, because the bundle runs without its package. */
declare const HALOD_VERSION: string;

void runHalod(process.argv.slice(2), processConsole(), { version: HALOD_VERSION }).then((code) => {
  process.exitCode = code;
});
