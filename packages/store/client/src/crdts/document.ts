import { equalBytes, randomHex, randomInt, type Random } from '@skerry/base';
import type { DocumentEngine, TextEdits } from '@skerry/crdt';
import { isBytes, wrongKind, wrongValue } from '../arguments.ts';
import { checkHistory, documentEngine, readDocument } from './document-engine.ts';
import { SkerryError } from '../errors.ts';
import { expiryOf } from '../expiry.ts';
import { viewOf, Handle, type TypedCalls, type ViewOf } from './typed.ts';
import type { Followed, FollowOptions, ReadOptions, Response, UpdateOptions, WriteResponse } from '../types.ts';
import { responseOf, type KeyResult } from '../values.ts';

const timeoutMsDefault = 1_000;
/**
 * An editor compacts a document at a number of chunks that it draws at random from this range each time, so that
 * editors do not all compact together.
 */
const compactChunksMin = 32;
const compactChunksMax = 96;
const compactTimeoutMs = 5_000;
const compactPauseMs = 30_000;
/** How many documents a client keeps an editor for. */
const editorsMax = 1_000;

/** The state that a client keeps between its changes to one document. */
export class DocumentEditor {
  readonly #random: Random;
  #actor: string;
  /** The last change that was made as `#actor`. */
  #last: Uint8Array | null = null;
  /** The chunk from this editor's own compaction that contains `#last`, if there is one. */
  #holder: Uint8Array | null = null;
  #turn: Promise<unknown> = Promise.resolve();
  #compactAt: number;
  #compactDueMs = 0;
  #compacting = false;

  constructor(random: Random) {
    this.#random = random;
    this.#actor = randomHex(random, 8);
    this.#compactAt = randomInt(random, compactChunksMin, compactChunksMax);
  }

  /**
   * Runs changes sequentially, because two concurrent changes by one Automerge actor would get the same sequence
   * number.
   */
  inTurn<R>(run: () => Promise<R>): Promise<R> {
    const result = this.#turn.then(run);
    this.#turn = result.catch(() => {});
    return result;
  }

  /**
   * Returns the Automerge actor ID for editing `chunks`. Reusing an actor keeps the history small: 2,000 changes take 5
   * KB with one actor, and 32 KB with 2,000 actors. However, an actor numbers its changes. If `chunks` lacks its last
   * change, the next change could repeat a number, so the editor switches to a new actor.
   */
  actorFor(chunks: readonly Uint8Array[]): string {
    if (this.#last !== null && !this.#isIn(chunks)) {
      this.#actor = randomHex(this.#random, 8);
      this.#last = null;
      this.#holder = null;
    }
    return this.#actor;
  }

  changed(bytes: Uint8Array): void {
    this.#last = bytes;
    this.#holder = null;
  }

  /** Returns true if the caller should compact now. The caller must then call `compacted`. */
  wantsCompaction(chunkCount: number, nowMs: number): boolean {
    if (this.#compacting || chunkCount < this.#compactAt || nowMs < this.#compactDueMs) return false;
    this.#compacting = true;
    this.#compactDueMs = nowMs + compactPauseMs;
    return true;
  }

  /** Records the end of a compaction. `bytes` is the chunk that replaced `chunks`, or null if nothing was compacted. */
  compacted(bytes: Uint8Array | null, chunks: readonly Uint8Array[]): void {
    this.#compacting = false;
    if (bytes === null) return;
    this.#compactDueMs = 0;
    this.#compactAt = randomInt(this.#random, compactChunksMin, compactChunksMax);
    if (this.#isIn(chunks)) this.#holder = bytes;
  }

  #isIn(chunks: readonly Uint8Array[]): boolean {
    return chunks.some((chunk) => [this.#last, this.#holder].some((own) => own !== null && equalBytes(chunk, own)));
  }
}

/** The editors of the documents that a client has used most recently. */
export class DocumentEditors {
  readonly #random: Random;
  /** Ordered from the least to the most recently used. */
  readonly #editors = new Map<string, DocumentEditor>();

  constructor(random: Random) {
    this.#random = random;
  }

  of(key: string): DocumentEditor {
    const editor = this.#editors.get(key) ?? new DocumentEditor(this.#random);
    this.#editors.delete(key);
    this.#editors.set(key, editor);
    const [oldest] = this.#editors.keys();
    if (this.#editors.size > editorsMax && oldest !== undefined) this.#editors.delete(oldest);
    return editor;
  }
}

/** Options for `db.document()`. */
export interface DocumentOptions<T extends object> {
  /**
   * The initial content of a new document. It is written with the first change, so reading does not create the
   * document. If several clients create the document concurrently with the same `initial`, all their edits are kept.
   * Empty lists, objects and strings that an edit creates also merge without it.
   */
  readonly initial?: Readonly<T>;
}

/**
 * An Automerge (JSON) document, in which concurrent changes from all regions are merged.
 *
 * The client loads Automerge when it first uses a document. Reading or editing blocks the event loop for a time that
 * grows with the document's history. Calls reject with `LIMIT_EXCEEDED` if that history exceeds 200,000 operations.
 */
export class DocumentOf<T extends object> extends Handle<'document'> {
  readonly #calls: TypedCalls;
  readonly #editor: DocumentEditor;
  readonly #initial: Readonly<Record<string, unknown>> | null;

  constructor(
    calls: TypedCalls,
    key: string,
    { editor, initial }: { readonly editor: DocumentEditor } & DocumentOptions<T>,
  ) {
    super(calls, key, 'document');
    this.#calls = calls;
    this.#editor = editor;
    if (initial !== undefined && (typeof initial !== 'object' || initial === null || Array.isArray(initial)))
      throw wrongKind('initial', 'an object', initial);
    this.#initial = (initial as Readonly<Record<string, unknown>> | undefined) ?? null;
  }

  /** Reads the document as plain data. `value` is null if the key does not exist. */
  async get(options: ReadOptions = {}): Promise<Response<T>> {
    const answer = await this.read(options);
    const view = viewOf(answer, 'document');
    return responseOf(answer, view === null ? null : ((await readDocument(view)) as T));
  }

  /**
   * Reads the document, applies `edit` to a draft, and writes the change, which merges with concurrent changes. A new
   * document starts empty, or as `initial`. The response holds the edited document. If `edit` changes nothing, only
   * a given deadline is written. Rejects with `NOT_FOUND` if the document expires or is deleted between the read and the write.
   *
   * `edit` must be synchronous, and the draft is valid only while it runs. Assigning a string replaces it entirely. To
   * merge with concurrent edits of the same string, use `text`.
   */
  change(edit: (draft: T, text: TextEdits) => void, options: UpdateOptions = {}): Promise<Response<T>> {
    if (typeof edit !== 'function') return Promise.reject(wrongKind('edit', 'a function', edit));
    return this.#editor.inTurn(() => this.#change(edit, options));
  }

  /**
   * Applies Automerge changes from another source, such as a file or a conflict record. Changes that the document
   * already has are not written again. Rejects with `BAD_REQUEST` if the bytes are not Automerge changes, or if they
   * depend on changes that the document lacks.
   */
  apply(changes: Uint8Array, options: UpdateOptions = {}): Promise<WriteResponse> {
    if (!isBytes(changes)) return Promise.reject(wrongValue('changes', changes, 'a Uint8Array'));
    return this.#editor.inTurn(async () => {
      const deadline = this.#deadlineOf(options);
      const { view, answer } = await this.#read(options);
      if (!answer.valid) return responseOf<never>({ ...answer, outcome: 'notApplied' }, null);
      const chunks = view?.chunks ?? [];
      if (view !== null) checkHistory(view);
      const counted = inspect(await documentEngine(), changes, chunks);
      if (counted.changes === 0) return responseOf<never>(await this.#unchanged(answer, deadline()), null);
      return responseOf<never>(
        await this.#send({ bytes: changes, operations: counted.operations }, chunks.length, deadline),
        null,
      );
    });
  }

  /** Compacts the document's chunks into one. `change()` does this automatically from time to time. */
  async compact(options: UpdateOptions = {}): Promise<WriteResponse> {
    const deadline = this.#deadlineOf(options);
    const { view, answer } = await this.#read(options);
    if (view !== null && view.chunks.length < 2 && expiryOf(options) !== undefined)
      return responseOf<never>(await this.#unchanged(answer, deadline()), null);
    if (view === null || view.chunks.length < 2)
      return responseOf<never>({ ...answer, outcome: answer.valid ? 'applied' : 'notApplied' }, null);
    checkHistory(view);
    const made = (await documentEngine()).compact(view.chunks);
    const written = await this.update(
      { type: 'document', action: 'compact', ...made, context: view.context },
      deadline(),
    );
    this.#editor.compacted(written.valid ? made.bytes : null, view.chunks);
    return responseOf<never>(written, null);
  }

  /** Yields the current document, and the new document after each change. */
  watch(options: FollowOptions = {}): AsyncGenerator<Followed<T>, void, undefined> {
    return this.follow(options, async (view) => (await readDocument(view)) as T);
  }

  async #change(edit: (draft: T, text: TextEdits) => void, options: UpdateOptions): Promise<Response<T>> {
    const deadline = this.#deadlineOf(options);
    const { view, answer } = await this.#read(options);
    if (!answer.valid) return responseOf<T>({ ...answer, outcome: 'notApplied' }, null);
    const chunks = view?.chunks ?? [];
    if (view !== null) checkHistory(view);
    const engine = await documentEngine();
    const checked = (draft: Record<string, unknown>, text: TextEdits): void => {
      const result: unknown = edit(draft as T, text);
      if (result instanceof Promise) throw new TypeError('the edit function of a document must not be async');
    };
    const actor = this.#editor.actorFor(chunks);
    const { change, value } =
      chunks.length === 0 && this.#initial !== null
        ? engine.begin(this.#initial, actor, checked)
        : engine.change(chunks, actor, checked);
    if (change === null) {
      const unchanged = await this.#unchanged(answer, deadline());
      return responseOf(unchanged, unchanged.outcome === 'applied' ? (value as T) : null);
    }
    this.#editor.changed(change.bytes);
    const written = await this.#send(change, chunks.length, deadline);
    if (written.valid) this.#compactSoon(chunks.length + 1);
    if (!written.valid) return responseOf<T>(written, null);
    // If the document that was read may be stale, so may the edited document.
    return responseOf(answer.behind === undefined ? written : { ...written, behind: true }, value as T);
  }

  /** Completes a write that leaves the content as it is. Its expiry option still applies. */
  async #unchanged(read: KeyResult, options: UpdateOptions): Promise<KeyResult> {
    const expiry = expiryOf(options);
    if (expiry !== undefined && read.version !== null) return this.#calls.expire(this.key, expiry, options);
    return { ...read, outcome: 'applied', ...(await this.#calls.confirm(options)) };
  }

  async #send(
    change: { readonly bytes: Uint8Array; readonly operations: number },
    chunkCount: number,
    deadline: () => UpdateOptions,
  ): Promise<KeyResult> {
    const update = (): Promise<KeyResult> => this.update({ type: 'document', action: 'change', ...change }, deadline());
    try {
      return await update();
    } catch (error) {
      // If the document has too many chunks or bytes, the change may fit after a compaction.
      if (!(error instanceof SkerryError) || error.code !== 'LIMIT_EXCEEDED' || !error.definite || chunkCount < 2)
        throw error;
      await this.compact({ ...deadline(), expiresInMs: undefined, expiresAtMs: undefined });
      return update();
    }
  }

  async #read({
    w: _,
    ...options
  }: UpdateOptions): Promise<{ readonly answer: KeyResult; readonly view: ViewOf<'document'> | null }> {
    this.checkUpdate(options);
    const answer = await this.#calls.read(this.key, 'document', options);
    return { answer, view: viewOf(answer, 'document') };
  }

  /**
   * Compacts in the background if that is due. Nothing depends on the result, and a later change retries a failed
   * compaction.
   */
  #compactSoon(chunkCount: number): void {
    if (!this.#editor.wantsCompaction(chunkCount, this.#calls.host.nowMs())) return;
    const finish = (): void => this.#editor.compacted(null, []);
    this.compact({ blocking: false, timeoutMs: compactTimeoutMs }).then(finish, finish);
  }

  /**
   * Returns a function that gives the options for the next request, with the time that remains until the call's
   * deadline.
   */
  #deadlineOf({ blocking = true, timeoutMs = timeoutMsDefault, ...options }: UpdateOptions): () => UpdateOptions {
    const endMs = this.#calls.host.nowMs() + timeoutMs;
    return () => ({
      ...options,
      blocking,
      ...(blocking ? {} : { timeoutMs: Math.max(0, endMs - this.#calls.host.nowMs()) }),
    });
  }
}

function inspect(
  engine: DocumentEngine,
  changes: Uint8Array,
  base: readonly Uint8Array[],
): ReturnType<DocumentEngine['inspect']> {
  try {
    return engine.inspect(changes, base);
  } catch (error) {
    throw new SkerryError({ code: 'BAD_REQUEST', detail: (error as Error).message });
  }
}
