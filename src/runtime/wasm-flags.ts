import { setFlagsFromString } from 'node:v8';

/**
 * Sets V8's WebAssembly flags for the whole process. Idempotent. Call it just before the first
 * module loads: after any change of flags, each new thread compiles Node's own modules again.
 */
export function setWasmFlags(): void {
  // Optimizes only code that stays hot. By default V8 spends up to two CPU seconds on the policy
  // engine's first thousand calls, which is more than it saves in the next ten thousand.
  setFlagsFromString('--wasm-tiering-budget=300000000');
}
