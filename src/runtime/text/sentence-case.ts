/** Turns an identifier such as `needs_approval` into `Needs approval`. */
export function sentenceCase(name: string): string {
  return name.charAt(0).toUpperCase() + name.slice(1).replace(/[_.-]/g, ' ');
}
