/** The edit of `releases.yaml` that a promotion or a rollback proposes. */
import { type FileEdit, ObsoleteChange } from '#delivery/file-edit.js';
import { editYaml, requireValid } from '#delivery/pull-requests/yaml-edit.js';
import type { CurrentChange } from './jobs.js';
import { releasesFile } from './settings.js';

export function currentEdit(change: CurrentChange): FileEdit {
  return { file: releasesFile.name, apply: async (text) => withCurrent(text, change) };
}

function withCurrent(text: string, { release, from, to, experiment }: CurrentChange): string {
  const before = requireValid(releasesFile, text).releases.find(({ id }) => id === release);
  if (before === undefined)
    throw new ObsoleteChange(`releases.yaml no longer has the release ${release}`);
  if (before.current === to) return text;
  const isCandidate = before.experiment?.candidate === to;
  const hasExperiment = isCandidate && before.experiment?.name === experiment;
  if (before.current !== from || (experiment !== undefined && !hasExperiment)) {
    throw new ObsoleteChange(`the release ${release} has changed in the base branch`);
  }
  const edited = editYaml(releasesFile.name, text, (yaml) => {
    const listed = yaml.get(['releases']) as ReadonlyArray<{ readonly id: string }>;
    const entry = ['releases', listed.findIndex(({ id }) => id === release)];
    // An experiment whose candidate becomes the current value would make the file invalid.
    if (isCandidate) yaml.delete(entry, ['experiment'], 'drop');
    yaml.set([...entry, 'current'], to);
  });
  requireValid(releasesFile, edited);
  return edited;
}
