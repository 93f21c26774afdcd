/** Where a coding agent keeps its settings. Its hook and its setup both need this. */
import { resolve } from 'node:path';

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
}

export interface SettingsFiles {
  /** The environment variable that overrides its settings directory. */
  readonly directoryVariable: string;
  userFiles(home: string, environment: Environment): UserFiles;
  /** The file that lists a project's MCP servers, relative to the project. */
  readonly projectMcpFile: string;
  /** The key of its MCP servers. */
  readonly mcpKey: string;
  /** The key, within one server, of the command that prints its request headers. */
  readonly mcpHelperKey: string;
}

/** An absolute path, or undefined for the agent's default directory. */
export function movedDirectory(
  { directoryVariable }: SettingsFiles,
  environment: Environment,
): string | undefined {
  const directory = environment[directoryVariable];
  return directory ? resolve(directory) : undefined;
}
