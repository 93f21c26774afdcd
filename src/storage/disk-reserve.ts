/** The interface of the file backend's disk reserve. See also `Changes.usesReserve`. */

export interface ReserveStatus {
  readonly bytes: number;
  readonly wantedBytes: number;
  /** Only changes with `usesReserve` are being written. */
  readonly isDiskFull: boolean;
  /** The system error that last kept the reserve from changing. */
  readonly fault?: string;
}

/** Space that is held back on the disk of the data directory. */
export interface DiskReserve {
  status(): Promise<ReserveStatus>;
  /**
   * Calls `write`, which creates a file of up to `bytes` at or below `path`. If that fails because
   * the data directory's disk is full, calls it once more with space from the reserve.
   */
  borrow<Result>(path: string, bytes: number, write: () => Promise<Result>): Promise<Result>;
}

/** Enough for a file of a few kilobytes, its folder and their metadata. */
const SMALL_FILE_BYTES = 64 * 1024;

/** `DiskReserve.borrow` for any backend. A small file needs no `bytes`. */
export function withReserve<Result>(
  owner: { readonly reserve?: DiskReserve | undefined } | undefined,
  { path, bytes = 0 }: { readonly path: string; readonly bytes?: number },
  write: () => Promise<Result>,
): Promise<Result> {
  return owner?.reserve?.borrow(path, bytes + SMALL_FILE_BYTES, write) ?? write();
}
