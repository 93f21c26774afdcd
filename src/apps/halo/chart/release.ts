/**
 * The result of `halo chart` as it is built up: the chart's values, and the Secrets and ConfigMaps
 * that they name. It prints both as YAML.
 */
import { isUtf8 } from 'node:buffer';
import { readFile } from 'node:fs/promises';
import { basename } from 'node:path';
import { stringify } from 'yaml';
import { hasCode, whyUnreadable } from '#command-line/files/private-file.js';
import { UsageError } from '#command-line/program/exit-codes.js';

/** The API server's limit on the data of a Secret or ConfigMap. */
const OBJECT_BYTES_MAX = 1024 * 1024;
const KEY = /^(?!\.)[\w.-]{1,253}$/;
/** Helm and kubectl read YAML 1.1, in which more words need quotes, such as `no`. */
const YAML_OPTIONS = { schema: 'yaml-1.1', lineWidth: 0, aliasDuplicateObjects: false } as const;
const VALUES_COMMENT =
  '# Written by `halo chart values`. Keep your own values in a second file, so that you can\n' +
  '# write this one again.\n';

/** A Secret or a ConfigMap. */
export class FileObject {
  private readonly contents = new Map<string, Buffer>();
  private readonly keysByPath = new Map<string, string>();

  /** Objects that are mounted in one directory share `takenKeys`. */
  constructor(
    readonly kind: 'Secret' | 'ConfigMap',
    readonly name: string,
    readonly takenKeys = new Set<string>(),
  ) {}

  set(key: string, content: Buffer | string): void {
    if (!KEY.test(key)) {
      throw new UsageError(
        `Kubernetes cannot mount a file named "${key}": use only letters, digits, "-", "_" and "."`,
      );
    }
    this.takenKeys.add(key);
    this.contents.set(key, Buffer.from(content));
  }

  /** Adds a file under a free key that resembles its name, and returns that key. */
  async add(path: string, content?: string): Promise<string> {
    const known = this.keysByPath.get(path);
    if (known !== undefined) return known;
    const name = basename(path).replace(/^\.|[^\w.-]/g, '_');
    let key = name;
    for (let count = 2; this.takenKeys.has(key); count += 1) key = `${count}-${name}`;
    this.set(key, content ?? (await readSetupFile(path)));
    this.keysByPath.set(path, key);
    return key;
  }

  manifest(): object {
    const { kind, name } = this;
    const entries = [...this.contents];
    const bytes = entries.reduce((sum, [, content]) => sum + content.length, 0);
    if (bytes > OBJECT_BYTES_MAX) {
      throw new UsageError(`the ${kind} ${name} would have ${bytes} bytes, but the limit is 1 MiB`);
    }
    const head = { apiVersion: 'v1', kind, metadata: { name } };
    const encoded = (some: typeof entries, encoding: BufferEncoding) =>
      Object.fromEntries(some.map(([key, content]) => [key, content.toString(encoding)]));
    if (kind === 'Secret') return { ...head, data: encoded(entries, 'base64') };
    const text = entries.filter(([, content]) => isPlainText(content));
    const binary = entries.filter(([, content]) => !isPlainText(content));
    return { ...head, data: encoded(text, 'utf8'), binaryData: encoded(binary, 'base64') };
  }
}

/**
 * Whether every YAML parser returns the content unchanged. The policy's digest covers each byte.
 */
function isPlainText(content: Buffer): boolean {
  return isUtf8(content) && !/[^\P{C}\n\t]|[\u2028\u2029]/u.test(content.toString());
}

export async function readSetupFile(path: string): Promise<Buffer> {
  return readFile(path).catch((error: unknown) => {
    const why = hasCode(error, 'EISDIR')
      ? 'it is a directory, and the chart takes one file'
      : whyUnreadable(error);
    throw new UsageError(`cannot read ${path} (${why})`);
  });
}

export class Release {
  /** What the user has to do or check before installing. */
  readonly warnings: string[] = [];
  private readonly values: Record<string, unknown> = {};
  private readonly objects: FileObject[] = [];

  /** `path` is written as in `helm --set`. */
  set(path: string, value: unknown): void {
    this.change(path, () => value);
  }

  /** Appends an item to the list at `path`. */
  append(path: string, item: unknown): void {
    this.change(path, (list = []) => [...(list as unknown[]), item]);
  }

  /** Adds an object, and sets the value at `path` to its name. */
  attach(path: string, object: FileObject): FileObject {
    this.objects.push(object);
    this.set(path, object.name);
    return object;
  }

  valuesText(): string {
    return VALUES_COMMENT + stringify(this.values, YAML_OPTIONS);
  }

  objectsText(): string {
    return this.objects.map((one) => `---\n${stringify(one.manifest(), YAML_OPTIONS)}`).join('');
  }

  private change(path: string, update: (value: unknown) => unknown): void {
    const keys = path.split('.');
    const last = keys.pop() ?? '';
    let parent = this.values;
    for (const key of keys) {
      parent[key] ??= {};
      parent = parent[key] as Record<string, unknown>;
    }
    parent[last] = update(parent[last]);
  }
}
