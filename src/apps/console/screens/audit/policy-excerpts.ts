/** Finds the Cedar statements that a decision's reasons name. */

export interface PolicyFile {
  readonly name: string;
  readonly text: string;
}

/** A statement with its leading comments, and its file and line. */
export interface Excerpt {
  readonly location: string;
  readonly text: string;
}

/** Strings and comments are matched whole, so that a semicolon in one does not end a statement. */
const TOKEN = /"(?:[^"\\]|\\.)*"|\/\/.*|;/g;
const ID = /^\s*@id\s*\(\s*"((?:[^"\\]|\\.)*)"/m;

/** The statements whose `@id` is among `reasons`. */
export function excerptsOf(files: readonly PolicyFile[], reasons: readonly string[]): Excerpt[] {
  const excerpts: Excerpt[] = [];
  for (const { name, text } of files.filter((file) => /\.cedar$/i.test(file.name))) {
    let from = 0;
    for (const { 0: token, index } of text.matchAll(TOKEN)) {
      if (token !== ';') continue;
      const statement = text.slice(from, index + 1).trimStart();
      from = index + 1;
      if (!reasons.includes(ID.exec(statement)?.[1] ?? '')) continue;
      const line = text.slice(0, from - statement.length).split('\n').length;
      excerpts.push({ location: `${name}, line ${line}`, text: statement });
    }
  }
  return excerpts;
}
