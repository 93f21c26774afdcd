/**
 * `halod hook-resident`: a background process that keeps the hook's code loaded, because compiling
 * it would be most of each hook's time. A hook that had to decide its own call starts one, and
 * later hooks hand their calls over (`hand-over.ts`).
 *
 * The process serves one call at a time, and listens only while it is idle, so no call ever waits
 * for another. It ends after ten idle minutes, or when its socket is removed or `halod` is updated.
 */
import { existsSync, statSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { withSocketPath } from '#runtime/files/socket-path.js';
import { repeat } from '#runtime/time/clock.js';
import { attempt } from '../attempt.js';
import { spawnDetached } from '../detach.js';
import { statsOf } from '../hook/disk.js';
import type { Host } from '../host.js';
import { StateDirectory } from '../state.js';
import { startOncePerSlot } from '../upkeep.js';
import { serveCall } from './serve-call.js';
import { ResidentSockets, startupVariables, surroundingsOf } from './sockets.js';

/**
 * How long a process stays idle. That is longer than a session's usual pauses, and ends before the
 * cleanup of old scratch files would remove the socket.
 */
const IDLE_MS_MAX = 600_000;
/**
 * The most idle processes, which cover an agent's parallel calls. Further hooks decide their own.
 */
const IDLE_PROCESSES_MAX = 3;
const CHECK_MS = 1_000;

/** Starts a resident process, without this hook's directory or secrets. Never throws. */
export function startResident(statePath: string, host: Host): void {
  const program = [process.execPath, ...process.execArgv, host.args[0] ?? ''];
  const startDetached = (args: readonly string[]): void =>
    spawnDetached([...program, ...args], { cwd: '/', env: startupVariables() });
  if (!hasCapacity(new ResidentSockets(statePath), host)) return;
  const state = new StateDirectory(statePath, host);
  attempt(() => startOncePerSlot('resident', ['hook-resident'], state, { ...host, startDetached }));
}

/** The loop of a resident process: listen on a socket, serve the hook that connects, and repeat. */
export class Resident {
  private readonly sockets: ResidentSockets;
  /** A fingerprint of the program and its startup conditions. Only hooks that share it connect. */
  private readonly surroundings: string;
  private readonly programChangedMs: number | undefined;

  constructor(
    statePath: string,
    digest: string,
    private readonly host: Host,
  ) {
    this.sockets = new ResidentSockets(statePath);
    this.surroundings = surroundingsOf(digest);
    this.programChangedMs = this.readProgramChangedMs();
  }

  /** Resolves when this process should end. */
  async run(): Promise<void> {
    // The process ends if it cannot reach the server, because the cause may be its own, such as the
    // resolver settings of an earlier network.
    let isCutOff = false;
    const onUnreachable = (): void => {
      isCutOff = true;
    };
    while (!isCutOff && this.sockets.isPrivate && hasCapacity(this.sockets, this.host)) {
      const socket = await this.nextHook();
      if (socket === undefined) return;
      await serveCall(socket, this.surroundings, { ...this.host, onUnreachable });
    }
  }

  /** Listens until one hook connects. Resolves with undefined if the process should end instead. */
  private nextHook(): Promise<Socket | undefined> {
    const { sockets, host } = this;
    const name = sockets.ownName(this.surroundings);
    // The wall clock also counts the time that the machine sleeps.
    const sinceMs = host.clock.wallMs();
    const isWanted = (): boolean =>
      Math.abs(host.clock.wallMs() - sinceMs) < IDLE_MS_MAX &&
      existsSync(join(sockets.folder, name)) &&
      this.readProgramChangedMs() === this.programChangedMs;
    return new Promise((resolve) => {
      const end = (socket?: Socket): void => {
        check.cancel();
        sockets.remove([name]);
        server.close();
        resolve(socket);
      };
      const check = repeat(host.clock, CHECK_MS, () => (isWanted() ? undefined : end()));
      const server = createServer(end).on('error', () => end());
      withSocketPath(sockets.folder, name, (path) => server.listen(path));
    });
  }

  private readProgramChangedMs(): number | undefined {
    return attempt(() => statSync(this.host.args[0] ?? '').ctimeMs);
  }
}

/** Whether another process may listen. Old sockets, which killed processes leave, do not count. */
function hasCapacity(sockets: ResidentSockets, { clock }: Host): boolean {
  const isRecent = (name: string): boolean =>
    clock.wallMs() - (statsOf(join(sockets.folder, name))?.mtimeMs ?? 0) < IDLE_MS_MAX;
  return sockets.names().filter(isRecent).length < IDLE_PROCESSES_MAX;
}
