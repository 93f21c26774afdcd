/**
 * Reads and replaces the files of `--policy-dir` for the edits actor.
 *
 * An edit is planned first, on a worker: the plan has the new text and its validation. `write` then
 * creates a hidden draft and renames it over the file. After an interruption, `recover` removes the
 * draft and returns the file's text.
 */
import { constants } from 'node:fs';
import { access, lstat, readFile, rename, rm } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import {
  type CheckedChange,
  EDIT_DEADLINE_MS,
  type EditPlan,
  type PolicyChange,
} from '#actors/edits/contract.js';
import { previewedEdit } from '#actors/edits/file-edits.js';
import { editProblems } from '#actors/edits/problems.js';
import type { EditablePolicy } from '#actors/edits/progress.js';
import { editedBytes } from '#delivery/file-edit.js';
import { type CheckedPolicy, policyDigest } from '#policy/validation/check-policy.js';
import { syncFolder } from '#runtime/files/atomic-file.js';
import { draftOf, writeDraft } from '#runtime/files/edited-file.js';
import { problemError } from '#runtime/problem.js';
import { programFile } from '#runtime/program-file.js';
import { openCpuPool } from '#runtime/threads/cpu-pool.js';
import type { Clock } from '#runtime/time/clock.js';
import { readPolicyDirectory, VOLUME_DATA } from '../policy/policy-directory.js';
import { ORIGIN_FILE } from '../policy/policy-origin.js';
import type { PlanInput, PlannedEdit } from './plan-task.js';

export class PolicyFiles implements EditablePolicy {
  private readonly pool = openCpuPool(programFile('apps/server/edits/plan-task.js'), 1);
  /** The last plan, which is cached because a request usually repeats the last preview. */
  private last: (PlannedEdit & { readonly input: string }) | undefined;

  constructor(
    private readonly path: string,
    private readonly clock: Clock,
  ) {}

  async plan(change: PolicyChange, activeTeams: readonly string[]): Promise<EditPlan> {
    const { path } = this;
    const [files, tests] = await Promise.all([
      readPolicyDirectory(path),
      this.bytesOf('tests.yaml'),
    ]).catch(({ message }: Error) => {
      throw rejected(message);
    });
    const input = JSON.stringify([
      change,
      activeTeams,
      policyDigest(files),
      tests.toString('latin1'),
    ]);
    if (this.last?.input === input) return this.last.plan;
    const deadline = new AbortController();
    const timer = this.clock.schedule(() => deadline.abort(), EDIT_DEADLINE_MS);
    const planned = await this.pool
      .run<PlannedEdit | string>(
        'planEdit',
        { path, files, change, activeTeams } satisfies PlanInput,
        deadline.signal,
      )
      .finally(() => timer.cancel());
    if (typeof planned === 'string') throw rejected(planned);
    this.last = { input, ...planned };
    return planned.plan;
  }

  validationOf({ file, after, policy }: CheckedChange): CheckedPolicy | undefined {
    const planned = this.last?.plan.checked;
    const isSame = planned?.file === file && planned.after === after && planned.policy === policy;
    return isSame ? this.last?.after : undefined;
  }

  /** Returns why the server must not replace the file itself, or undefined if it may. */
  async whyUnwritable(file: string): Promise<string | undefined> {
    const [directory, origin, volume, fileStats] = await Promise.all(
      ['', ORIGIN_FILE, VOLUME_DATA, file].map((name) =>
        lstat(resolve(this.path, name)).catch(() => undefined),
      ),
    );
    if (directory?.isSymbolicLink() || origin || volume) {
      return 'the policy directory is deployed from elsewhere, and there is no --forge-file';
    }
    try {
      await access(this.path, constants.W_OK);
      if (fileStats !== undefined) await access(join(this.path, file), constants.W_OK);
    } catch (error) {
      return `the server may not replace ${file} (${(error as NodeJS.ErrnoException).code})`;
    }
    // Root passes the check above.
    return fileStats !== undefined && (fileStats.mode & 0o222) === 0
      ? `${file} is read-only`
      : undefined;
  }

  async write(change: CheckedChange): Promise<void> {
    const { file } = change;
    const read = (name: string) => this.bytesOf(name);
    const bytes = await editedBytes(previewedEdit(change), await read(file), read);
    if (bytes === undefined) return;
    const draft = await writeDraft(join(this.path, file), bytes);
    // Check for other changes just before the rename, because a text editor takes no lock.
    if (policyDigest(await readPolicyDirectory(this.path)) !== change.policy) {
      throw new Error('the policy’s files changed meanwhile');
    }
    await rename(draft, join(this.path, file));
    await syncFolder(this.path);
  }

  async recover(file: string): Promise<string> {
    await rm(draftOf(join(this.path, file)), { force: true }).catch(() => undefined);
    return (await readPolicyDirectory(this.path)).find(({ name }) => name === file)?.text ?? '';
  }

  close(): Promise<void> {
    return this.pool.close();
  }

  private bytesOf(name: string): Promise<Buffer> {
    return readFile(join(this.path, name)).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return Buffer.alloc(0);
      throw error;
    });
  }
}

function rejected(why: string): Error {
  return problemError(editProblems.policy_edit_rejected, `Nothing was changed: ${why}.`);
}
