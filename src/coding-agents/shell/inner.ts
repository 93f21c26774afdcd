import type { Argument } from './words.js';

/** The language of a script that is not for a POSIX shell. */
export type Language = 'powershell' | 'cmd';

/** The command or script that a wrapper or shell runs. */
export type Inner =
  | { readonly command: readonly Argument[]; readonly options: readonly Argument[] }
  /** Shell source, which is these arguments joined by spaces. */
  | {
      readonly script: readonly Argument[];
      readonly language?: Language;
      readonly directory?: Argument | undefined;
    }
  /** Shell source on standard input. */
  | { readonly readsScript: true; readonly language?: Language };
