import { setFlagsFromString } from 'node:v8';

/**
 * Disables inlining of calls into WebAssembly for the whole process. Node 20's V8 crashes
 * ("unreachable code" in `DoComputeBuiltinContinuation`) when it deoptimizes such a call, which a
 * busy server reaches after about 20,000 decisions. Idempotent.
 */
export function inlineNoWasmCalls(): void {
  setFlagsFromString('--no-turbo-inline-js-wasm-calls');
}
