/** Each expected line starts a line of the output. `…` matches any text, and spacing is free. */
export function shows(output: string, expected: string): boolean {
  const escaped = expected.trim().replace(/[$()*+.?[\\\]^{|}]/g, '\\$&');
  const lines = escaped.replace(/ *… */g, '.*').replace(/ +/g, ' +').split('\n');
  return lines.every((line) => new RegExp(`^${line}`, 'm').test(output));
}
