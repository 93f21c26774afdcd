/** The width of the terminal on standard output. A process has one, and every table needs it. */
let current: number | undefined;

/** Undefined for a pipe or a file, whose output scripts read and which therefore never adapts. */
export function terminalWidth(): number | undefined {
  return current;
}

export function setTerminalWidth(columns: number | undefined): void {
  current = columns;
}
