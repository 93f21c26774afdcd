/**
 * What the analysis of a tool call needs to know about the device. `halod` implements it with the
 * real disk and Git. Where there is no device to inspect, the optional members have defaults.
 */

import type { Change, FileChange } from './file-changes.js';

export interface Repositories {
  /** Whether these paths, or any if there are none, have such changes. True if in doubt. */
  hasChanges(directory: string, kinds: readonly Change[], paths: readonly string[]): boolean;
  /** Whether deleting these branches loses commits that exist nowhere else. True if in doubt. */
  losesCommits(directory: string, branches: readonly string[]): boolean;
  /** The checked-out branch. */
  branch(directory: string): string | undefined;
  /** The remote branch that a push without a refspec changes, when `branch` is checked out. */
  pushTarget(directory: string, branch: string): string | undefined;
}

/** What is lost at a path: one file's content, the files that match it, or everything below it. */
export type Loss = 'content' | 'file' | 'tree';

export interface LossDetails {
  /** What replaces the file. */
  readonly content?: string | undefined;
  /** If the path is a link, its target is deleted. */
  readonly follows?: boolean;
}

/** The CI job or the pod that a call runs in. */
export interface JobWorkspace {
  /** The agent's environment. */
  readonly variables: Readonly<Record<string, string | undefined>>;
  /** The folder with the job's settings and tokens. */
  readonly folder?: string | undefined;
}

/** What a copy's source is. A pattern is a `folder` if any of its matches is one. */
export type SourceKind = 'file' | 'folder' | 'missing';

/** The plugins of Claude Code on the device. */
export interface PluginFolders {
  /** The paths below a `.claude` directory that stand for this path, if it is loaded from there. */
  aliasesOf(path: string): readonly string[];
  /** Like `aliasesOf`, for a path that gets a whole folder, which can bring a plugin's files. */
  folderAliasesOf(path: string): readonly string[];
  kindOf(pattern: string): SourceKind;
  /** Whether a match is a plugin or a defining part of one, or has a plugin directly in it. */
  hasPlugin(pattern: string): boolean;
}

/** The device that a call runs on. */
export interface Workspace {
  readonly home: string;
  /** The working directory, as an absolute path. Its form shows whether this is Windows. */
  readonly directory: string;
  /** The project, and the other worktrees of its repository. Default: the working directory. */
  readonly projects?: readonly string[];
  /** The value of `TMPDIR`, or on Windows of `TEMP`. */
  readonly temporary?: string | undefined;
  readonly job?: JobWorkspace | undefined;
  /** The names of the agents' settings directories. */
  readonly settingsDirectories?: readonly string[];
  /** The variables that move an agent's settings directory, if they are set. */
  readonly settingsVariables?: ReadonlyMap<string, string>;
  /** The usual paths of the settings or credentials that really are at this path. */
  readonly usualPaths?: (path: string) => readonly string[];
  /** Default: plugins are known only by their paths. */
  readonly plugins?: PluginFolders | undefined;
  /** Default: every repository has uncommitted work, and an unknown branch. */
  readonly repositories?: Repositories;
  /** Whether this loses a file from before the session that Git cannot restore. Default: no. */
  readonly losesWork?: (path: string, loss: Loss) => boolean;
  /**
   * Also counts files that the session has edited, and no generated ones. Default: `losesWork`,
   * unless the path looks generated.
   */
  readonly isUnrecoverable?: (path: string, loss: Loss, details: LossDetails) => boolean;
  /** Called for each file that the call would edit or replace. */
  readonly onWrite?: (path: string, isWhole: boolean, content?: string) => void;
  /** Called for each file whose whole content the call would replace. */
  readonly onReplace?: (path: string) => void;
  /** Returns the list that gets the changes of one reading of the call. Default: none is kept. */
  readonly newChangeList?: () => FileChange[];
  /** Called if the call may rewrite any file of the repository, as a formatter does. */
  readonly onRewrite?: (directory: string) => void;
  /**
   * The directories elsewhere that links at or below the path lead to. Undefined if the search is
   * beyond a limit.
   */
  readonly linkTargets?: (path: string) => readonly string[] | undefined;
  /** A variable of the agent's environment, or empty. Default: the environment is unknown. */
  readonly variable?: (name: string) => string;
  /** Empty for a missing file, and undefined for one that cannot be read, which is the default. */
  readonly readText?: (path: string) => string | undefined;
  /** Follows the symbolic links in as much of an absolute path as exists. */
  realPath(path: string): string;
  exists(path: string): boolean;
}
