/**
 * Turns the paths of one tool call into `file:read` and `file:write` actions.
 *
 * A relative path depends on the working directory, which is uncertain after a `cd` that may fail.
 * So `Files` tracks every possible directory, and adds an action for each path that results. It
 * also adds a path's other spellings, such as the target of a link, since a policy may name either.
 * For a delete or an overwrite, it asks the workspace whether unsaved work would be lost.
 */

import { posix } from 'node:path';
import { type ActionList, PATH_LENGTH_MAX, UnusableCall } from './actions.js';
import { ChangeLists } from './change-lists.js';
import { DevicePaths } from './device-paths.js';
import { type AccessFacts, type PathFacts, type Place, withoutDefaults } from './facts.js';
import { type ChangedPath, FileChanges } from './file-changes.js';
import { looksGenerated } from './generated.js';
import { jobTemporary } from './job-paths.js';
import { isRooted, usualSpelling } from './paths.js';
import { isWithin, pathFacts, type Roots } from './places.js';
import { PluginWrites } from './plugin-writes.js';
import { formsOf, type Text } from './text.js';
import { requireTracked, requireTrackedValues } from './too-many.js';
import { patchEditOf } from './tool-edits.js';
import type { Loss, LossDetails, Workspace } from './workspace.js';

export type { Change } from './file-changes.js';
export type { Text } from './text.js';
export type { Loss, Repositories, Workspace } from './workspace.js';

export type Access = 'file:read' | 'file:write';

interface Path {
  /** As `resolvePath` spells it. */
  readonly value: string;
  readonly computed: boolean;
  /**
   * Set if the path starts with an unknown part, and so can be anywhere. It holds the rest: `/.ssh`
   * for `$DIR/.ssh`.
   */
  readonly tail?: string | undefined;
  /** The call only creates the path, as an empty directory. */
  readonly isNewDirectory?: boolean;
}

/** Possible working directories, by path. The map is never changed in place. */
export type Directories = ReadonlyMap<string, Path>;

/** A limit is needed because every relative `cd` can double the number of possible directories. */
export const DIRECTORIES_MAX = 128;
const DEVICE = String.raw`/dev/(?:null|zero|u?random|tty|std(?:in|out|err)|fd/\d+)`;
/**
 * Matches devices such as `/dev/null`, which need no action. Windows has `nul` in every directory.
 */
const STREAM = new RegExp(`^(?:(?:[A-Z]:)?${DEVICE}|[A-Z]:.*/(?:nul|NUL))$`);
/** Matches a sign of a key in `~/.aws/config`, also in a comment or in a `credential_process`. */
const AWS_KEY = /access_?key|(?:session|security)_?token|secret|password|\bA[KS]IA[A-Z\d]{16}/i;
const PATCHED_FILE = /^[ \t]*\*\*\* ((?:Add|Update|Delete) File|Move to):(.*)$/gm;

/**
 * The `add…` methods take a path as the command wrote it (`Text`), resolve it in each possible
 * directory (`Path`), and end in `addPath`, which adds the action with its facts.
 */
export class Files {
  /** The directories that the control flow can lead to. Deletes, Git and plugins rely on these. */
  current: Directories;
  /** How the call changes the content of files. It adds no actions. */
  readonly changes: FileChanges;
  /**
   * Every possible working directory. A `cd` adds entries and removes none, because it can fail or
   * be skipped.
   */
  private directories: Directories;
  private readonly paths: DevicePaths;
  private readonly roots: Roots;
  private readonly plugins: PluginWrites;
  /**
   * The keys of the actions added so far, to skip duplicates and to know what the call has touched.
   */
  private readonly seen = new Set<string>();

  constructor(
    private readonly workspace: Workspace,
    private readonly actions: ActionList,
  ) {
    const { home, directory, projects = [directory], temporary } = workspace;
    this.paths = new DevicePaths(workspace);
    this.plugins = new PluginWrites(workspace);
    const lists = workspace.newChangeList && new ChangeLists(workspace.newChangeList);
    this.changes = new FileChanges(lists, (text) => this.changedPaths(text));
    this.directories = byPath([{ value: this.paths.spelled(directory), computed: false }]);
    this.current = this.directories;
    const spellings = (paths: readonly (string | undefined)[]): string[] =>
      paths
        .flatMap((path) => path || [])
        .map((path) => this.paths.spelled(path))
        .flatMap((path) => [path, this.paths.real(path)]);
    this.roots = {
      projects: spellings(projects),
      homes: spellings([home]),
      temporary: spellings([temporary, jobTemporary(workspace)]),
      jobFolders: spellings([workspace.job?.folder]),
    };
  }

  /** Applies a `cd`. Returns the directories that are current if the change succeeds. */
  enter(directory: Text): Directories {
    // A variable's relative values are left out, because each loop would multiply the directories.
    const forms = formsOf(directory).filter(
      ({ value }, at) => at === 0 || value.startsWith('~') || isRooted(value),
    );
    const all = forms.flatMap((form) => this.resolved(form, this.directories));
    this.directories = byPath([...this.directories.values(), ...all]);
    const targets = this.guessed(directory, this.current);
    this.current = byPath([...this.current.values(), ...targets]);
    return byPath(targets);
  }

  /** Applies `cd -` or `popd`, which return to some earlier directory. */
  goBack(): void {
    this.current = this.directories;
  }

  allExist(directories: Directories): boolean {
    return [...directories.values()].every(
      (one) => !isUnknown(one) && this.paths.exists(one.value),
    );
  }

  /** The current directories after changing to each of `steps`. Undefined if one is unknown. */
  after(steps: readonly Text[]): string[] | undefined {
    const paths = this.reached(steps);
    return paths.some(isUnknown) ? undefined : paths.map(({ value }) => value);
  }

  /** Restores the working directories afterward, because a `cd` does not outlast its subshell. */
  inSubshell(work: () => void): void {
    const outer = this.directories;
    work();
    this.directories = outer;
  }

  exists(path: Text): boolean {
    return this.resolved(path, this.directories).some(({ value }) => this.paths.exists(value));
  }

  /** Whether the text is short enough for a path, once steps such as `./` are removed. */
  canBePath({ value }: Text): boolean {
    return [...this.directories.keys()].every(
      (directory) => this.paths.spelled(value, directory).length <= PATH_LENGTH_MAX,
    );
  }

  /** Adds a read, or a write that keeps the file's content. */
  add(action: Access, text: Text, facts: Partial<AccessFacts> = {}): void {
    if (action === 'file:write') this.reportWrite(text, false);
    this.addAccess(action, text, facts);
  }

  /** Adds a write that creates an empty directory. */
  addDirectory(text: Text): void {
    for (const one of this.resolved(text, this.directories)) {
      const path = { ...one, isNewDirectory: true };
      this.addPath('file:write', path, {});
      this.addPath('file:write', this.followed(text, path), {});
    }
  }

  /** Notes a directory into which the call unpacks unknown files, which can be a plugin. */
  addUnpacking(text: Text): void {
    for (const path of this.localSpellings(text)) {
      const isProject = this.roots.projects.includes(path);
      this.addSettings(this.plugins.onUnpack(this.usualPathsOf(path), isProject));
    }
  }

  /** Notes what one command copies, moves or links, which can be a plugin. */
  addSources(texts: readonly Text[]): void {
    const paths = texts.flatMap((text) => this.guessed(text, this.current));
    // A path on another server's share is not inspected, so it counts as known only at run time.
    const names = paths.map(({ value }) => (this.paths.isForeign(value) ? `{}${value}` : value));
    this.addSettings(this.plugins.onCopy(names));
  }

  /** The paths that the text can have in the current directories, with and without their links. */
  private localSpellings(text: Text): string[] {
    const paths = this.guessed(text, this.current);
    const all = paths.flatMap((path) => [path.value, this.followed(text, path).value]);
    return [...new Set(all)].filter((one) => !this.paths.isForeign(one));
  }

  /** Adds a command's write that replaces the file's whole content. */
  addOverwrite(text: Text): void {
    for (const path of this.guessed(text, this.current)) {
      const facts = this.lossOf(path, 'content');
      if (facts.discardsWork || facts.unrecoverable) this.addPath('file:write', path, facts);
    }
    this.reportWrite(text, true);
    this.reportReplacement(text);
    this.addAccess('file:write', text, {});
  }

  /**
   * Adds a file tool's write that replaces the whole content. It never has `discardsWork`, so rules
   * that read only that fact do not stop it.
   */
  addReplacement(text: Text, content?: string): void {
    const paths = this.resolved(text, this.current);
    const unrecoverable = paths.some(
      (one) => this.lossOf(one, 'content', { content }).unrecoverable,
    );
    // New content that keeps most of the old is an edit.
    this.reportWrite(text, unrecoverable, content);
    this.reportReplacement(text);
    this.addAccess('file:write', text, unrecoverable ? { unrecoverable } : {});
  }

  /** Whether an earlier part of the call reads the file, as to back it up or to transform it. */
  wasRead(text: Text): boolean {
    return this.wasAccessed('file:read', text);
  }

  wasWritten(text: Text): boolean {
    return this.wasAccessed('file:write', text);
  }

  private wasAccessed(action: Access, text: Text): boolean {
    const paths = this.resolved(text, this.current);
    return paths.every(({ value, computed }) => this.seen.has(`${action} ${computed} ${value}`));
  }

  /** False if the call has changed the file by now, or if it is on another server's share. */
  canInspect(path: string): boolean {
    return !this.paths.isForeign(path) && !this.seen.has(`file:write false ${path}`);
  }

  /** Whether every directory that is current after changing to each of `steps` is temporary. */
  isTemporary(steps: readonly Text[]): boolean {
    return this.reached(steps).every((path) => this.placeOf(path) === 'temporary');
  }

  /**
   * Adds a delete, which is also a write. An empty path deletes nothing. `content` is what the call
   * writes there next.
   */
  addDelete(text: Text, recursive: boolean, canLoseWork = true, content?: string): void {
    const guesses = text.guesses?.filter(Boolean);
    const deleted = this.guessed({ ...text, guesses }, this.current);
    for (const path of deleted) {
      // Deleting a link leaves its target, unless a slash follows it.
      const follows = text.value.endsWith('/');
      const loss =
        canLoseWork && this.lossOf(path, recursive ? 'tree' : 'file', { follows, content });
      const facts = { deletes: true, recursive, ...loss };
      this.addPath('file:write', path, facts);
      const real = follows ? this.followed(text, path).value : this.paths.inRealParent(path.value);
      this.addPath('file:write', { ...path, value: real }, facts);
    }
    if (recursive) this.addJunctions({ ...text, guesses });
    // The deletes above already cover the guesses.
    this.addAccess('file:write', { ...text, guesses: undefined }, {});
  }

  /**
   * Adds deletes for the targets of the junctions in a tree. On Windows, several programs that
   * delete a tree also empty the directories that junctions in it lead to. Their versions are
   * unknown, so every recursive delete is assumed to.
   */
  addJunctions(tree: Text): void {
    const { linkTargets } = this.workspace;
    if (linkTargets === undefined || !this.paths.isWindows) return;
    const facts = { deletes: true, recursive: true };
    for (const path of this.guessed(tree, this.current)) {
      if (this.paths.isForeign(path.value) || path.tail !== undefined) continue;
      const targets = linkTargets(path.value);
      if (targets === undefined) {
        this.addPath('file:write', { value: `${path.value}/{}`, computed: true, tail: '' }, facts);
      }
      for (const target of targets ?? []) {
        const linked = { value: this.paths.spelled(target), computed: path.computed };
        this.addPath('file:write', linked, { ...facts, ...this.lossOf(linked, 'tree') });
      }
    }
  }

  /** Adds every file of a patch in Codex's format, and returns their names. */
  addPatch(patch: string): string[] {
    const headers = [...patch.matchAll(PATCHED_FILE)];
    return headers.map(({ 1: kind, 2: name = '', index }, position) => {
      const text = { value: name.trim(), computed: false };
      const next = headers[position + 1];
      const afterNext = headers[position + 2];
      const section = patch.slice(index, next?.index);
      this.addPatchChange(kind, text, section, headers[position - 1]?.[2]);
      if (kind === 'Delete File') {
        // Models rewrite a file by deleting it and adding it again.
        const isReplaced = next?.[1] === 'Add File' && next[2] === name;
        const content = isReplaced ? addedText(patch.slice(index, afterNext?.index)) : undefined;
        this.addDelete(text, false, true, content);
      } else if (kind === 'Update File') this.add('file:write', text);
      else if (kind === 'Move to') this.addReplacement(text);
      else this.addReplacement(text, addedText(section));
      return text.value;
    });
  }

  /** A `Move to` follows the header of the file that it moves, and precedes that file's edits. */
  private addPatchChange(kind = '', file: Text, section: string, previousName = ''): void {
    const { changes } = this;
    if (kind === 'Move to') {
      const previous = { value: previousName.trim(), computed: false };
      changes.copy(previous, file, { moves: true, createsFolder: true });
    }
    if (kind === 'Delete File') changes.delete(file, { isTree: false });
    else if (kind === 'Add File') changes.replace(file, [{ text: addedText(section) }]);
    else changes.edit(file, patchEditOf(section));
  }

  /** Returns the paths on this device that a text can name, with each value of its variables. */
  private changedPaths(text: Text): ChangedPath[] {
    const [written = text, ...filled] = formsOf(text);
    const forms = filled.length > 0 ? filled : [written];
    return forms
      .flatMap((form) => (form.value === '' ? [] : this.resolved(form, this.current)))
      .filter(({ value }) => !STREAM.test(value) && !this.paths.isForeign(value))
      .map((path) => {
        const place = this.placeOf({ ...path, value: this.paths.real(path.value) });
        const isTemporary = place === 'temporary';
        return { path: path.value, isTemporary, isUnknown: path.tail !== undefined };
      });
  }

  /** Returns the directories that are current after changing to each of `steps` in turn. */
  private reached(steps: readonly Text[]): Path[] {
    const reached = steps.reduce((from, step) => byPath(this.guessed(step, from)), this.current);
    return [...reached.values()];
  }

  private placeOf(path: Path): Place {
    return this.locate(path.value, path).place;
  }

  /**
   * Returns whether deleting or replacing the path loses work: `discardsWork` and `unrecoverable`.
   */
  private lossOf(path: Path, loss: Loss, details: LossDetails = {}): Partial<AccessFacts> {
    const { value } = path;
    const { losesWork, isUnrecoverable } = this.workspace;
    const { place, projectPath } = this.locate(value, path);
    // Git's own files, such as a stale `index.lock`, are not work.
    if (STREAM.test(value) || value.includes('/.git/')) return {};
    if (place === 'temporary' || place === 'unknown') return {};
    // What an overwrite would replace on another share is unknown.
    if (this.paths.isForeign(value)) return { unrecoverable: true };
    // Computing `discardsWork` takes a Git status. A file tool's write, which has `content`, never
    // reports it, and needs it only as a fallback for `isUnrecoverable`.
    const needsGitStatus =
      loss !== 'content' || details.content === undefined || isUnrecoverable === undefined;
    const discardsWork = needsGitStatus && (losesWork?.(value, loss) ?? false);
    const unrecoverable =
      isUnrecoverable?.(value, loss, details) ??
      (discardsWork && !looksGenerated(value, projectPath, loss === 'tree'));
    return { discardsWork, unrecoverable };
  }

  /** Notifies the workspace of a file that the call would write. */
  private reportWrite(text: Text, isWhole: boolean, content?: string): void {
    for (const path of this.guessed(text, this.current)) {
      const isWatched = !STREAM.test(path.value) && !this.paths.isForeign(path.value);
      if (isWatched && !['temporary', 'unknown'].includes(this.placeOf(path))) {
        this.workspace.onWrite?.(path.value, isWhole, content);
      }
    }
  }

  reportReplacement(text: Text): void {
    for (const { value } of this.guessed(text, this.current)) {
      if (!STREAM.test(value) && !this.paths.isForeign(value)) this.workspace.onReplace?.(value);
    }
  }

  /** Adds each form of the path as written and its real path, since a policy may name either. */
  private addAccess(action: Access, text: Text, facts: Partial<AccessFacts>): void {
    requireTrackedValues(text);
    for (const form of formsOf(text)) {
      for (const path of this.resolved(form, this.directories)) {
        this.addPath(action, path, facts);
        this.addPath(action, this.followed(form, path), facts);
      }
    }
  }

  /**
   * Adds one action for the path, unless it is a duplicate, and one more for each usual spelling
   * that rules may name instead.
   */
  private addPath(action: Access, path: Path, facts: Partial<AccessFacts>): void {
    const { value, computed } = path;
    const plainKey = `${action} ${computed} ${value}${path.isNewDirectory ? '/' : ''}`;
    const setFacts = withoutDefaults(facts);
    const key = plainKey + Object.keys(setFacts).join();
    if (STREAM.test(value) || this.seen.has(key)) return;
    this.seen.add(key);
    // A later action without facts adds nothing, as with a write after a delete. But a read after a
    // mere listing does.
    if (!facts.namesOnly) this.seen.add(plainKey);
    const inside = !computed && this.roots.projects.some((root) => isWithin(value, root));
    const located = withoutDefaults(this.locate(value, path));
    const usualPaths = this.usualPathsOf(value);
    const isKeyless = action === 'file:read' && !computed && this.isKeyless(value, usualPaths);
    const pathAction = {
      action,
      resource: this.nameOf(value, path),
      inside,
      computed,
      ...located,
      ...setFacts,
      ...(isKeyless && { keyless: true }),
      // The server requires this fact beside `discardsWork`, even if it is false.
      ...(facts.discardsWork && { unrecoverable: !!facts.unrecoverable }),
    };
    this.actions.add(pathAction);
    for (const usual of usualPaths.filter((one) => one !== value)) {
      const { homePath, projectPath } = pathFacts(usual, this.roots);
      this.actions.add({
        ...pathAction,
        resource: this.nameOf(usual, path),
        ...(homePath && { homePath }),
        // A project in a hidden folder keeps the case of its own names, such as `Pods`.
        ...(/^\.|\/\./.test(projectPath) && usual === usualSpelling(value) && { projectPath }),
      });
    }
    if (action === 'file:write' && !this.paths.isForeign(value)) {
      this.addSettings(this.plugins.onWrite([value, ...usualPaths], path.isNewDirectory));
    }
  }

  /** Rules know a file by its usual name. Those about its place still see where it really is. */
  private usualPathsOf(path: string): string[] {
    const moved = this.workspace.usualPaths?.(path).map((one) => this.paths.spelled(one)) ?? [];
    return [path, ...moved].map(usualSpelling);
  }

  /** Adds a write of each settings directory whose plugins the call changes. */
  private addSettings(directories: readonly string[]): void {
    for (const value of directories) this.addPath('file:write', { value, computed: false }, {});
  }

  /**
   * Whether the path is `~/.aws/config` without a key. AWS keeps profiles and regions there, but
   * also accepts keys.
   */
  private isKeyless(path: string, usualPaths: readonly string[]): boolean {
    const isConfig = (one: string): boolean => one.endsWith('/.aws/config');
    // A link can lead from there to `credentials`, which stays what it is.
    const isOther = (one: string): boolean => one.includes('/.aws/') && !isConfig(one);
    if (!usualPaths.some(isConfig) || usualPaths.some(isOther) || !this.canInspect(path))
      return false;
    const text = this.workspace.readText?.(path);
    return text !== undefined && !AWS_KEY.test(text);
  }

  /**
   * Returns the action's resource, with a trailing slash for a new settings directory. Rules forbid
   * writing an agent's settings directory, which could replace the files in it. Creating it cannot,
   * and the slash keeps those rules from matching.
   */
  private nameOf(resource: string, { isNewDirectory }: Path): string {
    const { settingsDirectories = [] } = this.workspace;
    const isHarmless = isNewDirectory && settingsDirectories.includes(posix.basename(resource));
    return isHarmless ? `${resource}/` : resource;
  }

  private locate(resource: string, { tail }: Path): PathFacts {
    if (tail === undefined) return pathFacts(resource, this.roots);
    // The unknown start may be a home directory.
    return { place: 'unknown', homePath: tail === '' ? '' : `~${tail}`, projectPath: '' };
  }

  /** Returns the path with its symbolic links resolved. */
  private followed(text: Text, path: Path): Path {
    if (STREAM.test(path.value)) return path;
    // The OS resolves a link before a following `..`, so such a path must not be normalized first.
    const target =
      !this.paths.isWindows && /^\/.*\/\.\.\//.test(text.value) ? text.value : path.value;
    return { ...path, value: this.paths.real(target) };
  }

  /** Like `resolved`, for each form that a computed text can take. */
  private guessed({ value, computed, guesses = [value] }: Text, from: Directories): Path[] {
    return guesses.flatMap((guess) => this.resolved({ value: guess, computed }, from));
  }

  /** Returns the absolute path that the text has in each of the directories `from`. */
  private resolved({ value, computed }: Text, from: Directories): Path[] {
    if (computed) requireTracked(value);
    const { home } = this.workspace;
    const slashed = this.paths.isWindows ? value.replaceAll('\\', '/') : value;
    const path = slashed.replace(/^~([\w.-]*)(?=\/|$)/, (_, user: string) =>
      user === '' ? home : this.paths.spelled(`../${user}`, home),
    );
    const ownTail = computed ? /^(?:[$`]|\{\})[^/]*(.*)$/s.exec(path)?.[1] : undefined;
    return [...from.values()].map((directory) => {
      const spelled = this.paths.spelled(value.startsWith('\\') ? value : path, directory.value);
      if (spelled.length > PATH_LENGTH_MAX) {
        throw new UnusableCall(`a path is longer than ${PATH_LENGTH_MAX} characters: shorten it`);
      }
      const absolute = STREAM.test(spelled) ? spelled : this.paths.cased(spelled);
      if (isRooted(path)) return { value: absolute, computed };
      const tail = directory.tail === undefined ? undefined : posix.join('/', directory.tail, path);
      return { value: absolute, computed: computed || directory.computed, tail: ownTail ?? tail };
    });
  }
}

/** Whether the path has a part that is known only at run time, unlike a value of a loop's list. */
function isUnknown({ value, computed }: Path): boolean {
  return computed && /[$`*{]/.test(value);
}

function addedText(section: string): string {
  const lines = section.split('\n').filter((line) => line.startsWith('+'));
  return lines.map((line) => line.slice(1)).join('\n');
}

function byPath(paths: readonly Path[]): Directories {
  const directories = new Map<string, Path>();
  for (const path of paths) {
    if (!directories.get(path.value)?.computed) directories.set(path.value, path);
  }
  if (directories.size <= DIRECTORIES_MAX) return directories;
  throw new UnusableCall('it changes directory too often: use absolute paths');
}
