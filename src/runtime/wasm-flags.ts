import { setFlagsFromString } from 'node:v8';

/**
 * Sets V8's WebAssembly flags for the whole process. Idempotent. Call it just before the first
 * module loads: after any change of flags, each new thread compiles Node's own modules again.
 */
export function setWasmFlags(): void {
  // Node 20's V8 crashes ("unreachable code" in `DoComputeBuiltinContinuation`) when it deoptimizes
  // an inlined call, which a busy server reaches after about 20,000 decisions.
  setFlagsFromString('--no-turbo-inline-js-wasm-calls');
  // Optimizes only code that stays hot. By default V8 spends up to two CPU seconds on the policy
  // engine's first thousand calls, which is more than it saves in the next ten thousand.
  setFlagsFromString('--wasm-tiering-budget=300000000');
}
