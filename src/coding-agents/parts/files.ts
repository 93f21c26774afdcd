/** Where a coding agent keeps its settings. Its hook and its setup both need this. */
import { dirname, resolve } from 'node:path';

export type Environment = Readonly<Record<string, string | undefined>>;

export interface Machine {
  readonly platform: NodeJS.Platform;
  /** Precedes the paths of machine-wide files. Empty outside tests. */
  readonly systemRoot: string;
}

export interface UserFiles {
  /** The main settings file. */
  readonly file: string;
  /** The file that lists the MCP servers, which can be the same one. */
  readonly mcpFile: string;
  /** A script that setup writes, for what the agent's settings cannot express. */
  readonly script?: string;
}

export interface SettingsFiles {
  /** The environment variable that overrides its settings directory. */
  readonly directoryVariable: string;
  /** Whether that variable names the parent of the settings directory. */
  readonly isVariableParent?: true;
  userFiles(home: string, environment: Environment): UserFiles;
  /** The settings directory, if the main file is not directly in it. */
  directoryOf?(file: string): string;
  /** Its directory in a project, if that has another name than the user's. */
  readonly projectDirectory?: string;
  /** The file that lists a project's MCP servers, relative to the project. */
  readonly projectMcpFile: string;
  /** The key of its MCP servers. */
  readonly mcpKey: string;
  /**
   * The key, within one server, of the command that prints its request headers. An agent without
   * one cannot renew a token, so setup does not give it the gateway's servers.
   */
  readonly mcpHelperKey?: string;
}

/** The settings directory that has this main file. */
export function settingsDirectory(files: SettingsFiles, file: string): string {
  return files.directoryOf?.(file) ?? dirname(file);
}

/** The value of `directoryVariable` with which the agent reads this main file. */
export function variableValue(files: SettingsFiles, file: string): string {
  const directory = settingsDirectory(files, file);
  return files.isVariableParent ? dirname(directory) : directory;
}

/** An absolute path, or undefined for the agent's default directory. */
export function movedDirectory(
  { directoryVariable }: SettingsFiles,
  environment: Environment,
): string | undefined {
  const directory = environment[directoryVariable];
  return directory ? resolve(directory) : undefined;
}
