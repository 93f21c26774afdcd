/** Records that an operator has moved archives away, so that retention stops expecting them. */
import { KIND_ARCHIVES_MOVED } from '#audit/format/format.js';
import { fromJson } from '#runtime/json.js';
import { documentName, type Store } from '#storage/store.js';
import type { EvidenceRecorder } from '#storage/writes/audit-recorder.js';
import type { AcceptMoved } from './contract.js';
import { archiveKey, archiveName, putDocument, type StoredArchive } from './state.js';

/** About 200 KB of documents in one commit. */
const RUN_MAX = 500;

/** Writes one event for each run of consecutive archives. Returns the archives that it changed. */
export async function acceptMoved(
  { store, evidence }: { readonly store: Store; readonly evidence: EvidenceRecorder },
  missing: readonly StoredArchive[],
  { by, reason, through }: AcceptMoved,
): Promise<StoredArchive[]> {
  const chosen = missing.filter(
    ({ from }) => through === undefined || archiveName(from) <= through,
  );
  const accepted: StoredArchive[] = [];
  for (const run of runsOf(chosen)) {
    const rows = run.map(({ from }) => archiveKey(from));
    const work = { streams: [], position: await store.position(), rows };
    let changed: StoredArchive[] = [];
    await store.commit(work, ({ documents, storeTimeMs: atMs }) => {
      // Another replica may have accepted or deleted some of them meanwhile.
      changed = rows
        .flatMap((key) => documents.get(documentName(key)) ?? [])
        .map(({ body }) => fromJson(body) as StoredArchive)
        .filter(({ isDeleted, isMoved }) => !isDeleted && !isMoved);
      const [first] = changed;
      const last = changed.at(-1);
      if (first === undefined || last === undefined) return {};
      const { to, lastHash } = last;
      const data = { from: first.from, to, lastHash, archives: changed.length, reason };
      return {
        documents: changed.map((one) =>
          putDocument(archiveKey(one.from), { ...one, isMoved: true }),
        ),
        evidence: [evidence.event({ kind: KIND_ARCHIVES_MOVED, by, atMs, data })],
        // Moving archives away is one way to get space on a full disk.
        usesReserve: true,
      };
    });
    accepted.push(...changed);
  }
  return accepted;
}

function runsOf(archives: readonly StoredArchive[]): StoredArchive[][] {
  const runs: StoredArchive[][] = [];
  for (const archive of archives) {
    const run = runs.at(-1) ?? [];
    if (run.length < RUN_MAX && run.at(-1)?.to === archive.from - 1) run.push(archive);
    else runs.push([archive]);
  }
  return runs;
}
