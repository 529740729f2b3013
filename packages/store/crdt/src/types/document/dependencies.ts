/*
 * Decides whether a document has the changes that a new change depends on. A client sends only Automerge's bytes, and
 * replicas do not run Automerge, so they compare the checksums in the headers.
 */
import {
  checksumOf,
  checksumOfHash,
  dependenciesOf,
  framesOf,
  isChange,
  originsOf,
  savedDocumentType,
  savedHeaderOf,
  unlessMalformed,
  type Frame,
  type HeaderRules,
} from './frames.ts';

/** The changes in a compacted chunk, whose own bytes have only the hashes of the latest ones. */
export interface ChangeIndex {
  /** Big-endian checksums, in ascending order. */
  readonly checksums: Uint8Array;
  /** False if some changes reached the key only in compacted form: by an import, or before cluster version 0.7. */
  readonly isComplete: boolean;
}

export interface IndexedChunk {
  readonly bytes: Uint8Array;
  readonly operations: number;
  readonly index?: ChangeIndex;
}

export const checksumBytes = 4;
/** Bounds the size of an index. Only merges and changes without operations can exceed it. */
const indexedChangesMax = 100_000;

/** What the headers of some chunks reveal about the changes in them. */
class KnownChanges {
  readonly frames: Frame[] = [];
  readonly listed = new Set<number>();
  readonly indexes: DataView[] = [];
  isComplete = true;

  /** @throws DecodeError */
  constructor(chunks: readonly Omit<IndexedChunk, 'operations'>[]) {
    for (const { bytes, index } of chunks) {
      if (index !== undefined) this.indexes.push(viewOf(index.checksums));
      for (const frame of framesOf(bytes)) {
        this.frames.push(frame);
        const heads = frame.type === savedDocumentType ? savedHeaderOf(frame).heads : null;
        if (isChange(frame)) this.listed.add(checksumOf(frame));
        else if (index?.isComplete !== true && heads?.length !== 0) this.isComplete = false;
        for (const head of heads ?? []) this.listed.add(checksumOfHash(head));
      }
    }
  }

  has(checksum: number): boolean {
    return this.listed.has(checksum) || this.indexes.some((index) => contains(index, checksum));
  }
}

/** The index for `compaction` of a document that has `chunks`. It is undefined if they are not all Automerge data. */
export function indexOfCompaction(compaction: IndexedChunk, chunks: readonly IndexedChunk[]): ChangeIndex | undefined {
  return unlessMalformed(undefined, () => {
    const { listed, indexes, isComplete } = new KnownChanges(chunks);
    const all = [...listed, ...new KnownChanges([compaction]).listed];
    for (const index of indexes)
      for (let at = 0; at < index.byteLength; at += checksumBytes) all.push(index.getUint32(at));
    const sorted = Uint32Array.from(all)
      .sort()
      .filter((checksum, at, array) => checksum !== array[at - 1]);
    if (sorted.length > indexedChangesMax) return undefined;
    const checksums = new Uint8Array(sorted.length * checksumBytes);
    const view = viewOf(checksums);
    for (const [at, checksum] of sorted.entries()) view.setUint32(at * checksumBytes, checksum);
    // An application that runs Automerge itself can bring in further changes with a compaction.
    const addsChanges = compaction.operations > chunks.reduce((sum, { operations }) => sum + operations, 0);
    return { checksums, isComplete: isComplete && !addsChanges };
  });
}

/**
 * True if `changes` depend on a change that neither they nor `chunks` contain. `hasPredecessor` is true if an earlier
 * document under the same key is known to have ended.
 */
export function lacksDependency(
  changes: Uint8Array,
  chunks: readonly IndexedChunk[],
  hasPredecessor: boolean,
  rules: HeaderRules = {},
): boolean {
  return unlessMalformed(false, () => {
    const own = new KnownChanges([{ bytes: changes }]);
    if (!own.isComplete) return false;
    const needed = own.frames
      .flatMap(dependenciesOfChange)
      .map(checksumOfHash)
      .filter((checksum) => !own.has(checksum));
    if (needed.length === 0) return false;
    const known = new KnownChanges(chunks);
    if (known.isComplete) return !needed.every((checksum) => known.has(checksum));
    // Any hash may be among the unindexed changes. However, an edit depends on the latest changes that its writer read,
    // and those are indexed if it read them here.
    if (needed.some((checksum) => known.has(checksum))) return false;
    const origins = originsOf(own.frames, rules);
    if (hasPredecessor && !origins.every(({ isContainer }) => isContainer)) return true;
    const firstChanges = origins.filter(({ actor, earlierActors }) => !earlierActors.includes(actor));
    const writers = [...originsOf(known.frames, rules), ...firstChanges].map(({ actor }) => actor);
    const actors = new Set([...known.frames.flatMap(savedActorsOf), ...writers]);
    return origins.some(({ earlierActors }) => earlierActors.some((actor) => !actors.has(actor)));
  });
}

function dependenciesOfChange(frame: Frame): Uint8Array[] {
  return isChange(frame) ? dependenciesOf(frame) : [];
}

function savedActorsOf(frame: Frame): string[] {
  return frame.type === savedDocumentType ? savedHeaderOf(frame).actors : [];
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}

function contains(sorted: DataView, checksum: number): boolean {
  for (let low = 0, high = sorted.byteLength / checksumBytes; low < high;) {
    const middle = (low + high) >>> 1;
    const found = sorted.getUint32(middle * checksumBytes);
    if (found === checksum) return true;
    if (found < checksum) low = middle + 1;
    else high = middle;
  }
  return false;
}
