/**
 * Runs `halo-gateway` from its unbundled modules. If the first argument is `unrecorded`, it settles
 * holds but writes no call records.
 */

import { CallRecorder } from '#apps/gateway/calls/call-recorder.js';
import { runHaloGateway } from '#apps/gateway/commands/program.js';
import { processConsole } from '#command-line/program/console.js';

const [variant, ...args] = process.argv.slice(2);
if (variant === 'unrecorded') CallRecorder.prototype.record = (_call, _facts, settle) => settle?.();
process.exitCode = await runHaloGateway(args, processConsole());
