/**
 * Runs `halo-gateway` from its unbundled modules. If the first argument is `unrecorded`, it settles
 * holds but writes no call records.
 */
import { runHaloGateway } from '../../src/cli/halo-gateway/program.js';
import { processConsole } from '../../src/command-line/console.js';
import { CallRecorder } from '../../src/gateway/calls/call-recorder.js';

const [variant, ...args] = process.argv.slice(2);
if (variant === 'unrecorded') CallRecorder.prototype.record = (_call, _facts, settle) => settle?.();
process.exitCode = await runHaloGateway(args, processConsole());
