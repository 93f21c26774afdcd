/** The state that the readers of a shell command share while they visit it. */
import type { ActionList } from '../hooks/actions.js';
import { Files, type Workspace } from '../hooks/files.js';
import { assumedRepositories, GitCommands } from '../hooks/git.js';
import { Targets } from '../targets/targets.js';
import { Flow } from './flow.js';
import type { Misreading } from './misread.js';
import { Pipe } from './pipe.js';
import type { Work } from './work.js';

/** A reading is one pass over a call in one language. A command behind `ssh` gets its own state. */
export interface ReadingState {
  readonly actions: ActionList;
  readonly files: Files;
  readonly git: GitCommands;
  readonly flow: Flow;
  readonly targets: Targets;
  readonly pipe: Pipe;
  /** Set for the POSIX reading of a call that PowerShell parses completely. */
  readonly misreading: Misreading | undefined;
}

export function readingState(
  workspace: Workspace,
  actions: ActionList,
  work: Work,
  misreading?: Misreading,
): ReadingState {
  const files = new Files(workspace, actions);
  const git = new GitCommands(files, workspace.repositories ?? assumedRepositories(true));
  const flow = new Flow(files, workspace, work);
  const targets = new Targets(files, flow);
  return { actions, files, git, flow, targets, pipe: new Pipe(), misreading };
}
