import type * as Automerge from '@automerge/automerge';
import { DecodeError, isWellFormed } from '@skerry/base';
import { documentDepthMax, loneSurrogateMessage, refuse, type DocumentPath } from './document-content.ts';
import { guardDraft } from './document-draft.ts';
import { actorFromHash, placeholderActor } from './document-containers.ts';
import { checksumOf, framesOf, savedDocumentType } from './document-frames.ts';
import { fillDocument } from './document-initial.ts';

/**
 * The operations that need Automerge itself: reading, editing, validating and compacting a document. Replicas merge
 * documents without it (see `DocumentState`).
 * The memory needed to load a document depends on its history, not its size (automerge #705: 500 MiB for 670 KiB), and
 * untrusted bytes may expand. Call these methods outside the request path, in a worker with a memory limit, and only
 * for documents within `ValueLimits`.
 */
export interface DocumentEngine {
  /** The document as plain JSON. Chunks may come in any order and overlap. */
  read(chunks: readonly Uint8Array[]): unknown;
  /**
   * Counts the operations in `bytes`, as a `DocumentRequest` requires. `base` has the chunks that `bytes` depends on.
   * @throws DecodeError if `bytes` is not Automerge data, or depends on changes that are in neither `bytes` nor `base`.
   */
  inspect(bytes: Uint8Array, base: readonly Uint8Array[]): { readonly operations: number; readonly changes: number };
  /**
   * Runs `edit` and returns its change as one chunk, or null if it changed nothing. `actor` is lower-case hex, and two
   * editors must not use it concurrently.
   */
  edit(chunks: readonly Uint8Array[], actor: string, edit: Edit): Uint8Array | null;
  /**
   * Like {@link edit}, but also returns the change's operation count and the resulting document, from a single load.
   */
  change(chunks: readonly Uint8Array[], actor: string, edit: Edit): DocumentEdit;
  /**
   * Creates a document from `content`, and then runs `edit`. The changes that create `content` are identical for every
   * actor, so actors that create the document concurrently all edit the same objects. Give every actor the same
   * `content`: where it differs, their writes conflict and only one value wins.
   */
  begin(content: Readonly<Draft>, actor: string, edit: Edit): DocumentEdit;
  /** Combines all chunks into one saved document and counts its operations, for a compaction request. */
  compact(chunks: readonly Uint8Array[]): { readonly bytes: Uint8Array; readonly operations: number };
}

export interface DocumentEdit {
  /** Null if the edit changed nothing. */
  readonly change: { readonly bytes: Uint8Array; readonly operations: number } | null;
  /** The document after the edit, as {@link DocumentEngine.read} returns it. */
  readonly value: unknown;
}

/** Edits within the strings of a document. Unlike an assignment, these edits merge with concurrent edits. */
export interface TextEdits {
  /** In the string at `path` (keys and indexes), replaces `deleteCount` UTF-16 code units at `at` with `insert`. */
  readonly splice: (path: readonly (string | number)[], at: number, deleteCount: number, insert: string) => void;
  /** Sets the string at `path` to `text`, changing only the parts that differ. */
  readonly update: (path: readonly (string | number)[], text: string) => void;
}

type Draft = Record<string, unknown>;
type Edit = (draft: Draft, text: TextEdits) => void;

/** Loads Automerge and its WebAssembly, on the first call only. */
export async function loadDocumentEngine(): Promise<DocumentEngine> {
  const automerge = await import('@automerge/automerge');
  return createEngine(automerge);
}

/** An actor that never edits. Without it, Automerge would generate a random actor on each load. */
const readerActor = '00';

interface EditResult {
  readonly after: Automerge.Doc<Draft>;
  readonly bytes: Uint8Array | null;
  readonly operations: number;
}

function loadChunks(
  automerge: typeof Automerge,
  chunks: readonly Uint8Array[],
  actor = readerActor,
): Automerge.Doc<Draft> {
  const frames = chunks.flatMap(framesOf);
  const saved = frames.filter(({ type }) => type === savedDocumentType).map(({ bytes }) => bytes);
  const changes = frames.filter(({ type }) => type !== savedDocumentType).map(({ bytes }) => bytes);
  try {
    // `loadIncremental` is not used, because it silently skips data that it cannot parse.
    const first =
      saved[0] === undefined ? automerge.init<Draft>({ actor }) : automerge.load<Draft>(saved[0], { actor });
    const doc = saved
      .slice(1)
      .reduce((all, bytes) => automerge.merge(all, automerge.load<Draft>(bytes, { actor: readerActor })), first);
    return automerge.applyChanges(doc, changes)[0];
  } catch (error) {
    throw new DecodeError(`not an Automerge document: ${String(error)}`);
  }
}

function applyEdit(
  automerge: typeof Automerge,
  chunks: readonly Uint8Array[],
  { actor, edit }: { actor: string; edit: Edit },
): EditResult {
  const before = loadChunks(automerge, chunks, actor);
  const heads = automerge.getHeads(before);
  const countBefore = automerge.stats(before).numOps;
  // Without `time`, Automerge would read the wall clock for a field that Skerry never uses.
  const after = automerge.change(before, { time: 0 }, (draft) => {
    const flush = guardDraft(automerge, automerge.getBackend(before), draft);
    catchStackOverflow(() => {
      edit(draft, textEdits(automerge, draft));
      flush();
    });
  });
  // `guardDraft` may have applied changes directly to the handle, even if the draft itself changed nothing.
  const changes = automerge.getChangesSince(after, heads);
  return {
    after,
    bytes: changes.length === 0 ? null : concatChunks(changes),
    operations: automerge.stats(after).numOps - countBefore,
  };
}

function createEngine(automerge: typeof Automerge): DocumentEngine {
  const load = (chunks: readonly Uint8Array[]): Automerge.Doc<Draft> => loadChunks(automerge, chunks);
  const apply = (chunks: readonly Uint8Array[], actor: string, edit: Edit): EditResult =>
    applyEdit(automerge, chunks, { actor, edit });
  return {
    read(chunks) {
      return automerge.toJS(load(chunks));
    },
    inspect(bytes, base) {
      const before = load(base);
      const countBefore = automerge.stats(before);
      const after = load([...base, bytes]);
      if (automerge.getMissingDeps(after, []).length > 0)
        throw new DecodeError('the changes depend on changes that the document lacks');
      checkChecksums(bytes, hashesOf(automerge, after));
      const countAfter = automerge.stats(after);
      return {
        operations: countAfter.numOps - countBefore.numOps,
        changes: countAfter.numChanges - countBefore.numChanges,
      };
    },
    edit(chunks, actor, edit) {
      return apply(chunks, actor, edit).bytes;
    },
    change(chunks, actor, edit) {
      const { after, bytes, operations } = apply(chunks, actor, edit);
      return { change: bytes === null ? null : { bytes, operations }, value: automerge.toJS(after) };
    },
    begin(content, actor, edit) {
      const fill: Edit = (draft) => {
        fillDocument(draft, content);
      };
      const provisional = apply([], placeholderActor, fill);
      const contentHash = hashesOf(automerge, provisional.after, placeholderActor).at(-1);
      const first = contentHash === undefined ? provisional : apply([], actorFromHash(contentHash), fill);
      const base = first.bytes === null ? [] : [first.bytes];
      const last = apply(base, actor, edit);
      const bytes = [...base, ...(last.bytes === null ? [] : [last.bytes])];
      const operations = first.operations + last.operations;
      return {
        change: bytes.length === 0 ? null : { bytes: concatChunks(bytes), operations },
        value: automerge.toJS(last.after),
      };
    },
    compact(chunks) {
      const doc = load(chunks);
      return { bytes: automerge.save(doc), operations: automerge.stats(doc).numOps };
    },
  };
}

function textEdits(automerge: typeof Automerge, draft: Automerge.Doc<Draft>): TextEdits {
  const checkText = (path: DocumentPath, text: string): void => {
    if (!isWellFormed(text)) refuse(path, `the text ${loneSurrogateMessage}`);
  };
  return {
    splice: (path, at, deleteCount, insert) => {
      checkText(path, insert);
      // Reject a boundary inside a surrogate pair. Automerge would move it, and delete or keep the wrong character.
      const current = path.reduce<unknown>((here, step) => (here as Draft | undefined)?.[step], draft);
      if (typeof current === 'string')
        for (const edge of [at, at + deleteCount]) checkText(path, current.slice(0, edge));
      automerge.splice(draft, [...path], at, deleteCount, insert);
    },
    update: (path, text) => {
      checkText(path, text);
      automerge.updateText(draft, [...path], text);
    },
  };
}

/** Turns a stack overflow into a `TypeError`. Automerge recurses into a value before its depth can be checked here. */
function catchStackOverflow(edit: () => void): void {
  try {
    edit();
  } catch (error) {
    if (!(error instanceof RangeError) || !/call stack/.test(error.message)) throw error;
    const why = `the edit overflowed the stack: a document can be at most ${documentDepthMax} levels deep`;
    throw new TypeError(why, { cause: error });
  }
}

/** The hashes of the document's changes, in order. With `by`, only that actor's changes. */
function hashesOf(automerge: typeof Automerge, doc: Automerge.Doc<Draft>, by?: string): string[] {
  const changes = automerge.getChangesMetaSince(doc, []).filter(({ actor }) => by === undefined || actor === by);
  return changes.map(({ hash }) => hash);
}

/**
 * Verifies each change's checksum, which is the start of its hash, because Automerge applies a change even if it is
 * wrong. The hashes come from the loaded document, because Automerge's change decoder fails on integers that a `number`
 * cannot represent exactly.
 */
function checkChecksums(bytes: Uint8Array, hashes: readonly string[]): void {
  const known = new Set(hashes.map((hash) => hash.slice(0, 8)));
  for (const frame of framesOf(bytes)) {
    if (frame.type !== savedDocumentType && !known.has(checksumOf(frame)))
      throw new DecodeError('an Automerge change has an invalid checksum');
  }
}

/** Automerge chunks are length-prefixed, so their concatenation is valid Automerge data. */
function concatChunks(parts: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let at = 0;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}
