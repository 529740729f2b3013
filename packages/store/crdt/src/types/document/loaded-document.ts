import type * as Automerge from '@automerge/automerge';
import { DecodeError, equalBytes, toHex } from '@skerry/base';
import { conflictsOf, type DocumentConflict } from './conflicts.ts';
import { actorFromHash, placeholderActor, type DocumentHandle } from './containers.ts';
import { dateOf, kindOf } from './content.ts';
import { readAgain, runEdit, type Draft, type Edit } from './edit.ts';
import {
  checksumOf,
  checksumOfHash,
  concatChunks,
  dependenciesOf,
  framesOf,
  isChange,
  savedDocumentType,
  savedHeaderOf,
  type Frame,
} from './frames.ts';
import { fillDocument } from './initial.ts';
import { saveContent, type SavedContent } from './save.ts';

/** Automerge bytes, and the number of operations in them. */
export interface DocumentBytes {
  readonly bytes: Uint8Array;
  readonly operations: number;
}

/** An actor that never edits. Without it, Automerge would generate a random actor on each load. */
const readerActor = '00';

/**
 * A document in Automerge's memory, which can follow the stored chunks without loading their history again. After a
 * method has thrown, the content is undefined, and only {@link free} may be called.
 */
export class LoadedDocument {
  readonly #automerge: typeof Automerge;
  #doc: Automerge.Doc<Draft>;
  /** The frames that were last loaded or written, by checksum. */
  #frames = new Map<number, Frame>();
  /**
   * The changes whose dependencies are missing. They are kept from Automerge, which would refuse the whole document if
   * their actor has since used their sequence number again.
   */
  #orphans: readonly Frame[] = [];
  #lastChange: { readonly actor: string; readonly hash: string } | null = null;

  /** Chunks may come in any order and overlap. @throws DecodeError */
  constructor(automerge: typeof Automerge, chunks: readonly Uint8Array[], actor: string = readerActor) {
    this.#automerge = automerge;
    const frames = chunks.flatMap(framesOf);
    const first = frames.find(isSaved);
    // `loadIncremental` is not used, because it silently skips data that it cannot parse.
    this.#doc = decoding(() =>
      first === undefined ? automerge.init({ actor }) : automerge.load(first.bytes, { actor }),
    );
    this.#remember(frames);
    this.#apply(frames.filter((frame) => frame !== first));
  }

  get operations(): number {
    return this.#automerge.stats(this.#doc).numOps;
  }

  /** The hash of the last change that was made through this object, if `actor` made it. */
  lastHashOf(actor: string): string | null {
    return this.#lastChange?.actor === actor ? this.#lastChange.hash : null;
  }

  get #handle(): DocumentHandle {
    return this.#automerge.getBackend(this.#doc);
  }

  has(hash: string): boolean {
    return this.#handle.getChangeMetaByHash(hash) != null;
  }

  /** Names the current version. */
  get heads(): readonly string[] {
    return this.#handle.getHeads();
  }

  hasAll(heads: readonly string[]): boolean {
    return heads.every((hash) => this.has(hash));
  }

  /** The content of an earlier version, which the document must have. */
  readAt(heads: readonly string[]): unknown {
    return this.copyOf(this.#handle.materialize('/', [...heads], {}));
  }

  /**
   * Applies the changes that are new in `chunks`. Returns false and changes nothing if the chunks must be loaded instead:
   * if they lack one of this document's changes, or have new ones in compacted form.
   */
  advance(chunks: readonly Uint8Array[]): boolean {
    // An application may have kept a draft, and written to it after its edit.
    if (this.#handle.pendingOps() > 0) return false;
    const frames = chunks.flatMap(framesOf);
    const heads = frames.filter(isSaved).flatMap((frame) => savedHeaderOf(frame).heads.map(toHex));
    if (!heads.every((head) => this.has(head))) return false;
    const listed = new Set(frames.map(checksumOf));
    if (!this.#handle.getChangesMeta(heads).every(({ hash }) => listed.has(checksumOfHash(hash)))) return false;
    const waiting = new Set(this.#orphans.map(checksumOf));
    const isApplied = (frame: Frame): boolean => {
      const known = this.#frames.get(checksumOf(frame));
      return known !== undefined && !waiting.has(checksumOf(frame)) && equalBytes(known.bytes, frame.bytes);
    };
    this.#orphans = [];
    const added = frames.filter((frame) => !isSaved(frame) && !isApplied(frame));
    const isComplete = orphansAmong(added, (hash) => this.has(hash)).size === 0;
    if (added.length > 0 && isComplete && isSequence(added, this.#handle.getHeads())) {
      const changes = added.map(({ bytes }) => bytes);
      this.#doc = decoding(() => this.#automerge.applyChanges(this.#doc, changes)[0]);
    } else this.#apply(added);
    this.#frames = new Map();
    this.#remember(frames);
    return true;
  }

  /** The content as plain data, which the caller may keep and modify. */
  read(): unknown {
    return this.copyOf(this.#doc);
  }

  conflicts(): DocumentConflict[] {
    return conflictsOf(this.#handle).map(({ path, value, lost }) => ({
      path,
      value: this.copyOf(value),
      lost: lost.map((one) => this.copyOf(one)),
    }));
  }

  /**
   * Applies Automerge data from another source, and counts what is new.
   * @throws DecodeError if `bytes` is not Automerge data, or depends on changes that neither it nor the document has.
   */
  add(bytes: Uint8Array): { readonly operations: number; readonly changes: number } {
    const frames = framesOf(bytes);
    const before = this.#automerge.stats(this.#doc);
    const stored = new Set(this.#orphans.map(checksumOf));
    this.#apply(frames);
    if (this.#orphans.some((frame) => !stored.has(checksumOf(frame))))
      throw new DecodeError('the changes depend on changes that the document lacks');
    // Automerge applies a change even if its checksum is wrong. The hashes come from the loaded document, because
    // Automerge's change decoder fails on integers that a `number` cannot represent exactly.
    const applied = new Set(this.#handle.getChangesMeta([]).map(({ hash }) => checksumOfHash(hash)));
    if (frames.some((frame) => !isSaved(frame) && !applied.has(checksumOf(frame)) && !stored.has(checksumOf(frame))))
      throw new DecodeError('an Automerge change has an invalid checksum');
    this.#remember(frames);
    const after = this.#automerge.stats(this.#doc);
    return { operations: after.numOps - before.numOps, changes: after.numChanges - before.numChanges };
  }

  /**
   * Runs `edit`, and returns its changes as one chunk, or null if it changed nothing. `actor` is lower-case hex, and the
   * document must have all of its earlier changes. If there are no chunks, `initial` is written first, by changes that
   * are identical for every actor.
   */
  change(actor: string, edit: Edit, initial?: Readonly<Draft>): DocumentBytes | null {
    const heads = this.#handle.getHeads();
    const operationsBefore = this.operations;
    if (initial !== undefined && this.#frames.size === 0) this.#begin(initial);
    this.#edit(actor, edit);
    const changes = this.#handle.getChanges(heads);
    if (changes.length === 0) return null;
    const own = this.#handle.getChangesMeta(heads).filter((change) => change.actor === actor);
    this.#lastChange = own.sort((a, b) => a.seq - b.seq).at(-1) ?? this.#lastChange;
    this.#remember(changes.flatMap(framesOf));
    return { bytes: concatChunks(changes), operations: this.operations - operationsBefore };
  }

  /** Like {@link change}, with the edit that makes the document equal to the saved content. It also creates an empty document. */
  save(actor: string, saved: SavedContent, initial: Readonly<Draft> = saved.content): DocumentBytes | null {
    const isNew = this.#frames.size === 0;
    const edit: Edit = (draft, text) => saveContent({ draft, text, current: this.read() as Draft }, saved);
    return this.change(actor, edit, initial) ?? (isNew ? this.compact() : null);
  }

  /** All changes as one saved document. Those without their dependencies follow it, because these may still arrive. */
  compact(): DocumentBytes {
    const orphans = this.#orphans.map(({ bytes }) => bytes);
    return { bytes: concatChunks([this.#automerge.save(this.#doc), ...orphans]), operations: this.operations };
  }

  /** Releases the memory in WebAssembly, which the garbage collector does not count. */
  free(): void {
    try {
      this.#automerge.free(this.#doc);
    } catch {
      // After a trap, the object is still borrowed. The caller reports the trap itself.
    }
  }

  #begin(content: Readonly<Draft>): void {
    const fill: Edit = (draft) => fillDocument(draft, content);
    const provisional = new LoadedDocument(this.#automerge, [], placeholderActor);
    try {
      provisional.change(placeholderActor, fill);
      this.#edit(actorFromHash(provisional.lastHashOf(placeholderActor) ?? placeholderActor), fill);
    } finally {
      provisional.free();
    }
  }

  #edit(actor: string, edit: Edit): void {
    if (this.#handle.getActorId() !== actor) {
      const copy = this.#automerge.clone(this.#doc, { actor });
      this.free();
      this.#doc = copy;
    }
    this.#doc = runEdit(this.#automerge, this.#doc, edit);
  }

  #remember(frames: readonly Frame[]): void {
    for (const frame of frames) this.#frames.set(checksumOf(frame), frame);
  }

  #apply(frames: readonly Frame[]): void {
    const changes = [...this.#orphans, ...frames.filter((frame) => !isSaved(frame))];
    const saved = frames.filter(isSaved);
    if (changes.length + saved.length === 0) return;
    const handle = this.#handle;
    // Without a cursor, Automerge computes no patches.
    handle.resetDiffCursor();
    decoding(() => {
      for (const { bytes } of saved) {
        const other = this.#automerge.load(bytes, { actor: readerActor });
        handle.applyChanges(handle.getChangesAdded(this.#automerge.getBackend(other)));
        this.#automerge.free(other);
      }
      const orphans = orphansAmong(changes, (hash) => this.has(hash));
      handle.applyChanges(changes.filter((frame) => !orphans.has(frame)).map(({ bytes }) => bytes));
      this.#orphans = [...new Map([...orphans].map((frame) => [checksumOf(frame), frame])).values()];
      this.#doc = readAgain(handle);
    });
  }

  /** Copies a value without Automerge's hidden fields. Names are sorted, so that their order does not depend on the edits. */
  copyOf(value: unknown): unknown {
    if (typeof value !== 'object' || value === null) return value;
    if (Array.isArray(value)) return value.map((item) => this.copyOf(item));
    if (kindOf(value) === 'Date') return dateOf(Number(value));
    if (value instanceof Uint8Array) return value.slice();
    if (this.#automerge.isCounter(value)) return new this.#automerge.Counter(value.value);
    if (this.#automerge.isImmutableString(value)) return new this.#automerge.ImmutableString(value.val);
    const names = Object.keys(value).sort();
    return Object.fromEntries(names.map((name) => [name, this.copyOf((value as Draft)[name])]));
  }
}

function isSaved({ type }: Frame): boolean {
  return type === savedDocumentType;
}

/** True if each change depends on the whole state before it, so that none is concurrent and patches are safe (see `readAgain`). */
function isSequence(changes: readonly Frame[], heads: readonly string[]): boolean {
  let latest = heads.map(checksumOfHash);
  return changes.every((frame) => {
    if (!isChange(frame)) return false;
    const needed = dependenciesOf(frame).map(checksumOfHash);
    const follows = latest.every((checksum) => needed.includes(checksum));
    latest = [checksumOf(frame)];
    return follows;
  });
}

/** The changes that depend, directly or through others, on a change that is neither among them nor loaded. */
function orphansAmong(changes: readonly Frame[], isLoaded: (hash: string) => boolean): Set<Frame> {
  const dependents = new Map(changes.map((frame) => [checksumOf(frame), [] as Frame[]]));
  const orphans = new Set<Frame>();
  for (const frame of changes.filter(isChange)) {
    for (const hash of dependenciesOf(frame)) {
      const siblings = dependents.get(checksumOfHash(hash));
      if (siblings !== undefined) siblings.push(frame);
      else if (!isLoaded(toHex(hash))) orphans.add(frame);
    }
  }
  // A set also iterates over the members that are added meanwhile.
  for (const orphan of orphans) for (const frame of dependents.get(checksumOf(orphan)) ?? []) orphans.add(frame);
  return orphans;
}

function decoding<T>(decode: () => T): T {
  try {
    return decode();
  } catch (error) {
    throw new DecodeError(`not an Automerge document: ${String(error)}`);
  }
}
