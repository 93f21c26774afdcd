/**
 * The size of the terminal on standard output. It is global, because a process has one terminal and
 * every table needs it.
 */

/** The width of the terminal on standard output. A process has one, and every table needs it. */
let current: number | undefined;

/** Returns the width, or undefined for a pipe or a file, whose layout never adapts, for scripts. */
export function terminalWidth(): number | undefined {
  return current;
}

export function setTerminalWidth(columns: number | undefined): void {
  current = columns;
}

let height: number | undefined;

/** The lines that a listing may fill. Undefined in a pipe, and if the user chose the length. */
export function listingHeight(): number | undefined {
  return height;
}

/** Sets the terminal's height, less a line each for the command and for the next prompt. */
export function setListingHeight(rows: number | undefined): void {
  height = rows === undefined ? undefined : rows - 2;
}
