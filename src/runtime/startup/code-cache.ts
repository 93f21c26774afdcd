/**
 * V8's compiled code for script files, kept in a private folder. The cache is optional: whatever is
 * wrong with it, the script is compiled from its source.
 */
import { createRequire } from 'node:module';
import type { Script } from 'node:vm';

// Importing these modules would also load their lazy parts, in every thread.
const require = createRequire(import.meta.url);
const crypto: typeof import('node:crypto') = require('node:crypto');
const fs: typeof import('node:fs') = require('node:fs');
const path: typeof import('node:path') = require('node:path');
const v8: typeof import('node:v8') = require('node:v8');
const vm: typeof import('node:vm') = require('node:vm');

const DIGEST_BYTES = 32;

/**
 * V8 compiles a function on its first call, so code that is saved after a whole start is worth more
 * than code that is saved after loading. But by then the policy engine may have changed V8's flags,
 * and V8 accepts code only under the flags that it was saved with.
 */
export type Stage = 'loaded' | 'started';

interface Unsaved {
  readonly name: string;
  readonly source: Buffer;
  readonly script: Script;
  /** Stands for V8's version and flags, and the processor's features. */
  readonly tag: number;
}

export class CodeCache {
  private readonly unsaved: Record<Stage, Unsaved[]> = { loaded: [], started: [] };

  private constructor(private readonly folder: string) {}

  /** Creates the folder. Undefined unless only this user can write to it and to its parent. */
  static open(folder: string): CodeCache | undefined {
    return attempt(() => {
      if (!isOwnFolder(path.dirname(folder))) return undefined;
      fs.mkdirSync(folder, { recursive: true, mode: 0o700 });
      return isOwnFolder(folder) ? new CodeCache(folder) : undefined;
    });
  }

  /**
   * Compiles the file from byte `start` on. Each `user` of a file has its own entry, because it
   * calls other functions.
   */
  compile(user: string, file: URL, start = 0): Script {
    const source = fs.readFileSync(file).subarray(start);
    const tag = v8.cachedDataVersionTag();
    const name = `${user}.${path.basename(file.pathname)}.${tag}`;
    const complete = this.read(name, 'started', source);
    const cachedData = complete ?? this.read(name, 'loaded', source);
    const options = { filename: file.href, columnOffset: start, cachedData };
    const script = new vm.Script(source.toString(), options);
    const isCached = cachedData !== undefined && !script.cachedDataRejected;
    const entry = { name, source, script, tag };
    if (!isCached) this.unsaved.loaded.push(entry);
    if (!isCached || complete === undefined) this.unsaved.started.push(entry);
    return script;
  }

  /** Saves the scripts that lack code of this stage, with the functions that have run so far. */
  save(stage: Stage): void {
    for (const { name, source, script, tag } of this.unsaved[stage].splice(0)) {
      if (tag !== v8.cachedDataVersionTag()) continue;
      const file = this.fileOf(name, stage);
      // A concurrent or interrupted write leaves a wrong digest, and the next start repairs that.
      attempt(() => {
        fs.accessSync(this.folder, fs.constants.W_OK);
        const code = script.createCachedData();
        fs.rmSync(file, { force: true });
        const bytes = Buffer.concat([this.digestOf(source, code), code]);
        fs.writeFileSync(file, bytes, { mode: 0o600, flag: 'wx' });
      });
    }
  }

  private read(name: string, stage: Stage, source: Buffer): Buffer | undefined {
    const bytes = attempt(() => fs.readFileSync(this.fileOf(name, stage)));
    if (bytes === undefined) return undefined;
    const code = bytes.subarray(DIGEST_BYTES);
    return this.digestOf(source, code).equals(bytes.subarray(0, DIGEST_BYTES)) ? code : undefined;
  }

  private fileOf(name: string, stage: Stage): string {
    return `${this.folder}/${name}.${stage}`;
  }

  /** V8 checks only the source's length, and crashes on damaged code. The code holds its path. */
  private digestOf(source: Buffer, code: Buffer): Buffer {
    const origin = `${process.version} ${process.arch} ${process.execPath} ${this.folder}`;
    return crypto.createHash('sha256').update(origin).update(source).update(code).digest();
  }
}

function isOwnFolder(folder: string): boolean {
  const stats = fs.lstatSync(folder);
  return stats.isDirectory() && stats.uid === process.geteuid?.() && (stats.mode & 0o022) === 0;
}

function attempt<Result>(work: () => Result): Result | undefined {
  try {
    return work();
  } catch {
    return undefined;
  }
}
