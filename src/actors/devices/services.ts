/** The service with which an HTTP thread's routes verify enrollment proofs off its event loop. */
import type { RouteContext } from '#http/routes/route.js';
import { programFile } from '#runtime/program-file.js';
import type { CpuPool } from '#runtime/threads/cpu-pool.js';
import type { VerifyProof } from './cpu-tasks.js';

declare module '#http/routes/route.js' {
  interface RouteContext {
    /** Ed25519 over the UTF-8 of `message`; key and signature in base64url. */
    verifyProof(publicKey: string, message: string, signature: string): Promise<boolean>;
  }
}

/** Proofs are verified only during enrollment, so one worker, started on demand, is enough. */
const PROOF_WORKERS_MAX = 1;

export function createDeviceServices(thread: {
  openCpuPool(module: URL, threadsMax: number): Pick<CpuPool, 'run'>;
}): Pick<RouteContext, 'verifyProof'> {
  const pool = thread.openCpuPool(programFile('actors/devices/cpu-tasks.js'), PROOF_WORKERS_MAX);
  return {
    verifyProof: (publicKey, message, signature) =>
      pool.run('verifyProof', { publicKey, message, signature } satisfies VerifyProof),
  };
}
