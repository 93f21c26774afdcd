/** The edit of `releases.yaml` that a promotion or a rollback proposes. */
import { isMap, isScalar, isSeq, type Pair, parseDocument, stringify, type YAMLMap } from 'yaml';
import { type FileEdit, ObsoleteChange } from '#delivery/file-edit.js';
import { printed, requireValid } from '#delivery/pull-requests/yaml-edit.js';
import type { CurrentChange } from './jobs.js';
import { releasesFile } from './settings.js';

/** Changes only the affected lines, so that comments and layout stay as they are. */
export function currentEdit(change: CurrentChange): FileEdit {
  return {
    file: releasesFile.name,
    apply: async (text) => {
      const before = requireValid(releasesFile, text).releases.find(
        ({ id }) => id === change.release,
      );
      if (before === undefined)
        throw new ObsoleteChange(`releases.yaml no longer has the release ${change.release}`);
      const hasExperiment =
        before.experiment?.name === change.experiment && before.experiment?.candidate === change.to;
      if (before.current === change.to) return text;
      if (before.current !== change.from || (change.experiment !== undefined && !hasExperiment)) {
        throw new ObsoleteChange(`the release ${change.release} has changed in the base branch`);
      }
      // An experiment whose candidate becomes the current value would make the file invalid.
      const isRedundant = before.experiment?.candidate === change.to;
      const edited = withCurrent(isRedundant ? withoutExperiment(text, change) : text, change);
      requireValid(releasesFile, edited);
      return edited;
    },
  };
}

function locate(
  text: string,
  id: string,
  key: string,
): { document: ReturnType<typeof parseDocument>; entry: YAMLMap; pair: Pair } {
  const document = parseDocument(text);
  const list = document.get('releases');
  const entry = (isSeq(list) ? list.items : []).find(
    (one) => isMap(one) && one.get('id') === id,
  ) as YAMLMap;
  const pair = entry.items.find((one) => isScalar(one.key) && one.key.value === key) as Pair;
  return { document, entry, pair };
}

function rangeOf(node: unknown): readonly [number, number] {
  const [start, end] = (node as { range: [number, number, number] }).range;
  return [start, end];
}

function withCurrent(text: string, { release, to }: CurrentChange): string {
  const [start, end] = rangeOf(locate(text, release, 'current').pair.value);
  const isPlain = /^[A-Za-z][\w./-]*$/.test(to) && stringify(to, { version: '1.1' }) === `${to}\n`;
  const lineEnd = text[end - 1] === '\n' ? '\n' : '';
  return `${text.slice(0, start)}${isPlain ? to : JSON.stringify(to)}${lineEnd}${text.slice(end)}`;
}

function withoutExperiment(text: string, { release }: CurrentChange): string {
  const { document, entry, pair } = locate(text, release, 'experiment');
  const [start] = rangeOf(pair.key);
  const [, end] = rangeOf(pair.value);
  const lineStart = text.lastIndexOf('\n', start) + 1;
  if (!entry.flow && text.slice(lineStart, start).trim() === '') {
    const lineEnd = text.indexOf('\n', end - 1);
    return text.slice(0, lineStart) + (lineEnd < 0 ? '' : text.slice(lineEnd + 1));
  }
  entry.delete('experiment');
  return printed(document, text);
}
