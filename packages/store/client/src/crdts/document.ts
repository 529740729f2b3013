import {
  defaultLimits,
  documentHistory,
  isCompactable,
  type DocumentHistory,
  type DocumentBytes,
  type DocumentConflict,
  type LoadedDocument,
  type TextEdits,
} from '@skerry/crdt';
import { isBytes, wrongKind, wrongValue } from '../arguments.ts';
import type { Written as SavedVersion } from './document-bases.ts';
import type { DocumentEditor, DocumentEditors } from './document-editors.ts';
import { addsNothing, documentEngine } from './document-engine.ts';
import type { LoadedDocuments } from './loaded-documents.ts';
import { SkerryError } from '../errors.ts';
import { expiryOf } from '../expiry.ts';
import { earlierWrite } from '../dispatch/call-entry.ts';
import { timeoutError } from '../operations/timeouts.ts';
import { viewOf, Handle, type TypedCalls, type ViewOf } from './typed.ts';
import type { Blocking, Done, Read, Refused, Timed, WithBlocking, Written } from '../responses.ts';
import type { Followed, FollowOptions, ReadOptions, Response, UpdateOptions, WriteResponse } from '../types.ts';
import { responseOf, type KeyResult } from '../values.ts';

const compactTimeoutMs = 5_000;

/** Options for `db.document()`. */
export interface DocumentOptions<T extends object> {
  /**
   * The initial content of a new document. It is written with the first change, so reading does not create the
   * document. If several clients create the document concurrently with the same `initial`, all their edits are kept.
   * Empty lists, objects and strings that an edit creates also merge without it.
   */
  readonly initial?: Readonly<T> | undefined;
}

/** Options for `save()`. */
export interface SaveOptions extends UpdateOptions {
  /**
   * Edits every changed string in place. By default, a short string such as a name, an ID or a timestamp is replaced, so
   * that concurrent saves keep one of their values instead of mixing the characters.
   */
  readonly mergeStrings?: boolean | undefined;
  /** The value from which the content was made. It is needed only if the client cannot tell: see {@link DocumentOf.save}. */
  readonly base?: object | undefined;
  /** Makes the document equal to the content, and so reverts every edit that the content lacks. */
  readonly overwrite?: boolean | undefined;
}

/** The response to a read of a document. */
export interface DocumentResponse<T> extends Response<T> {
  /** It is absent if `value` is null. */
  readonly history?: DocumentHistory;
}

/** What the handles of one client share. */
interface DocumentContext {
  readonly editors: DocumentEditors;
  /** It is undefined until the client has connected. */
  readonly valueBytesMax: () => number | undefined;
}

type Json = Record<string, unknown>;
type Write = (document: LoadedDocument, actor: string) => DocumentBytes | null;

/**
 * An Automerge (JSON) document, in which concurrent changes from all regions are merged. It keeps its whole history, and
 * becomes read-only when that is full. For a record that changes for years, use a map.
 *
 * The client loads Automerge when it first uses a document. Loading a document blocks the event loop for a time that
 * grows with its history, so the client keeps the 16 most recently used documents loaded.
 */
export class DocumentOf<T extends object> extends Handle<'document'> {
  readonly #calls: TypedCalls;
  readonly #editor: DocumentEditor;
  readonly #loaded: LoadedDocuments;
  readonly #valueBytesMax: DocumentContext['valueBytesMax'];
  readonly #initial: Readonly<Json> | undefined;

  constructor(
    calls: TypedCalls,
    key: string,
    { editors, valueBytesMax, initial }: DocumentContext & DocumentOptions<T>,
  ) {
    super(calls, key, 'document');
    this.#calls = calls;
    this.#editor = editors.of(key);
    this.#loaded = editors.loaded;
    this.#valueBytesMax = valueBytesMax;
    if (initial !== undefined && !isObject(initial)) throw wrongKind('initial', 'an object', initial);
    this.#initial = initial as Readonly<Json> | undefined;
  }

  /** Reads the document as plain data, and how full its history is. `value` is null if the key does not exist. */
  get<B extends Blocking = undefined>(
    options?: WithBlocking<ReadOptions, B>,
  ): Promise<Read<T, B> & Pick<DocumentResponse<T>, 'history'>>;
  async get(options: ReadOptions = {}): Promise<DocumentResponse<T>> {
    const answer = await this.read(options);
    const view = viewOf(answer, 'document');
    if (view === null && answer.valid) this.#editor.bases.onRead([], null);
    if (view === null) return responseOf<T>(answer, null);
    const history = documentHistory(view, this.#valueBytesMax() ?? defaultLimits.valueBytesMax);
    return { ...responseOf(answer, await this.#contentOf(view)), history };
  }

  /**
   * Lists the fields that were assigned concurrently, with the values that lost. The conflict ledger does not have them.
   * A field stays in the list until it is assigned again or deleted. `value` is null if the key does not exist.
   */
  conflicts<B extends Blocking = undefined>(
    options?: WithBlocking<ReadOptions, B>,
  ): Promise<Read<DocumentConflict[], B>>;
  async conflicts(options: ReadOptions = {}): Promise<Response<DocumentConflict[]>> {
    const answer = await this.read(options);
    const view = viewOf(answer, 'document');
    return responseOf(answer, view && (await this.#use(view.chunks, (document) => document.conflicts())));
  }

  /**
   * Writes the differences between `content` and the version that the caller read, so that later edits by others stay. Without
   * a read, it replaces the content, or creates the document. The response holds the resulting document.
   *
   * `content` can be an object that this client has returned, or a copy of it. If the client cannot tell from which version a copy
   * was made, and an edit could be reverted, the call rejects with `PRECONDITION_FAILED`. Pass `base` or `overwrite` then. It
   * rejects with `NOT_FOUND` if the document has been deleted or has expired since the read.
   */
  save<B extends Blocking = undefined>(
    content: Readonly<T>,
    options?: WithBlocking<SaveOptions, B>,
  ): Promise<Written<Done<T, string | null> | Refused<never>, B>>;
  async save(content: Readonly<T>, given: SaveOptions = {}): Promise<Response<T>> {
    const { mergeStrings = false, base, overwrite = false, ...options } = given;
    if (!isObject(content)) throw wrongKind('content', 'an object', content);
    if (base !== undefined && !isObject(base)) throw wrongKind('base', 'an object', base);
    if (typeof overwrite !== 'boolean') throw wrongKind('overwrite', 'a boolean', overwrite);
    if (base !== undefined && overwrite) throw new TypeError('base and overwrite: give only one of them');
    const initial = this.#initial;
    const request = { content: content as Json, mergeStrings, base: base as Json | undefined, overwrite, initial };
    const save = this.#editor.bases.begin(request);
    const write: Write = (document, actor) =>
      document.save(actor, { content: save.rebase(document), mergeStrings }, initial);
    try {
      return await this.#inTurn(options, (limited) => this.#change(write, save.onWritten, limited));
    } finally {
      save.end();
    }
  }

  /**
   * Reads the document, applies `edit` to a draft, and writes the change, which merges with concurrent changes. A new
   * document starts empty, or as `initial`. The response holds the edited document. If `edit` changes nothing, only
   * a given deadline is written. Rejects with `NOT_FOUND` if the document expires or is deleted between the read and the write.
   *
   * `edit` must be synchronous, and the draft is valid only while it runs. Assigning a string replaces it entirely, and
   * adds an operation for each character even if it is unchanged. To merge with concurrent edits of the same string, use `text`.
   */
  change<B extends Blocking = undefined>(
    edit: (draft: T, text: TextEdits) => void,
    options?: WithBlocking<UpdateOptions, B>,
  ): Promise<Written<Done<T, string | null> | Refused<never>, B>>;
  change(edit: (draft: T, text: TextEdits) => void, options: UpdateOptions = {}): Promise<Response<T>> {
    if (typeof edit !== 'function') return Promise.reject(wrongKind('edit', 'a function', edit));
    const checked = (draft: Json, text: TextEdits): void => {
      const result: unknown = edit(draft as T, text);
      if (!(result instanceof Promise)) return;
      // The function fails when it continues with the discarded draft. The caller gets the cause instead.
      result.catch(() => {});
      throw new TypeError('the edit function of a document must not be async');
    };
    const write: Write = (document, actor) => document.change(actor, checked, this.#initial);
    const onWritten = (written: SavedVersion): void => this.#editor.bases.onWritten(written);
    return this.#inTurn(options, (limited) => this.#change(write, onWritten, limited));
  }

  /**
   * Applies Automerge changes from another source, such as a file or a conflict record. Changes that the document
   * already has are not written again. Rejects with `BAD_REQUEST` if the bytes are not Automerge changes, or if they
   * depend on changes that the document lacks.
   */
  apply<B extends Blocking = undefined>(
    changes: Uint8Array,
    options?: WithBlocking<UpdateOptions, B>,
  ): Promise<Timed<WriteResponse, B>>;
  apply(changes: Uint8Array, given: UpdateOptions = {}): Promise<WriteResponse> {
    if (!isBytes(changes)) return Promise.reject(wrongValue('changes', changes, 'a Uint8Array'));
    return this.#inTurn(given, async (options) => {
      const { view, answer } = await this.#read(options);
      if (!answer.valid) return responseOf<never>({ ...answer, outcome: 'notApplied' }, null);
      const chunks = view?.chunks ?? [];
      // The loaded document keeps views of the bytes, which the caller may reuse.
      const bytes = new Uint8Array(changes);
      const engine = await documentEngine();
      const counted = this.#loaded.use(engine, { key: this.key, chunks }, (document) => add(document, bytes));
      if (addsNothing(counted.changes, { bytes, chunks }))
        return responseOf<never>(await this.#unchanged(answer, options), null);
      return responseOf<never>(await this.#send({ bytes, operations: counted.operations }, chunks, options), null);
    });
  }

  /** Compacts the document's chunks into one, which frees bytes but no operations. Changes do this automatically from time to time. */
  compact<B extends Blocking = undefined>(options?: WithBlocking<UpdateOptions, B>): Promise<Timed<WriteResponse, B>>;
  compact(options: UpdateOptions = {}): Promise<WriteResponse> {
    const { timeouts, writeInSteps } = this.#calls;
    return writeInSteps({ key: this.key }, options, (limited) => this.#compact(timeouts.share(limited)));
  }

  /** Yields the current document, and the new document after each change. */
  watch(options: FollowOptions = {}): AsyncGenerator<Followed<T>, void, undefined> {
    return this.follow(options, (view) => this.#contentOf(view));
  }

  async #compact(options: UpdateOptions): Promise<WriteResponse> {
    const { view, answer } = await this.#read(options);
    if (view !== null && !isCompactable(view.chunks) && expiryOf(options) !== undefined)
      return responseOf<never>(await this.#unchanged(answer, options), null);
    if (view === null || !isCompactable(view.chunks))
      return responseOf<never>({ ...answer, outcome: answer.valid ? 'applied' : 'notApplied' }, null);
    const made = await this.#use(view.chunks, (document) => document.compact());
    const written = await this.update({ type: 'document', action: 'compact', ...made, context: view.context }, options);
    this.#editor.compacted(written.valid);
    return responseOf<never>(written, null);
  }

  async #use<R>(chunks: readonly Uint8Array[], use: (document: LoadedDocument) => R): Promise<R> {
    return this.#loaded.use(await documentEngine(), { key: this.key, chunks }, use);
  }

  #contentOf({ chunks }: ViewOf<'document'>): Promise<T> {
    return this.#use(chunks, (document) => {
      const value = document.read();
      this.#editor.bases.onRead(document.heads, value as Json);
      return value as T;
    });
  }

  /** Runs a write after the client's earlier writes of this document. A timeout that is thrown also covers that wait. */
  #inTurn<R extends Response<unknown>>(
    options: UpdateOptions,
    run: (options: UpdateOptions) => Promise<R>,
  ): Promise<R> {
    const { timeouts, host, writeInSteps } = this.#calls;
    return writeInSteps({ key: this.key }, options, (limited) => {
      const waitMs = timeouts.throws(options) ? timeouts.remainingMs(limited) : null;
      return new Promise<R>((resolve, reject) => {
        let isLate = false;
        const giveUp = (): void => {
          isLate = true;
          reject(timeoutError({ outcome: 'notApplied' }, { key: this.key, waitedFor: earlierWrite }));
        };
        const cancel = waitMs === null ? null : host.setTimer(waitMs, giveUp);
        void this.#editor.inTurn(async () => {
          cancel?.();
          if (!isLate) await run(timeouts.share(limited)).then(resolve, reject);
        });
      });
    });
  }

  async #change(
    write: Write,
    onWritten: (written: SavedVersion) => void,
    options: UpdateOptions,
  ): Promise<Response<T>> {
    const { view, answer } = await this.#read(options);
    if (!answer.valid) return responseOf<T>({ ...answer, outcome: 'notApplied' }, null);
    const chunks = view?.chunks ?? [];
    const { change, ...result } = this.#loaded.use(await documentEngine(), { key: this.key, chunks }, (document) => ({
      before: document.heads,
      change: this.#editor.asActor(document, (actor) => write(document, actor)),
      heads: document.heads,
      value: document.read() as Json,
    }));
    const { value } = result;
    if (change === null) {
      const unchanged = await this.#unchanged(answer, options);
      if (unchanged.outcome === 'applied') onWritten(result);
      return responseOf(unchanged, unchanged.outcome === 'applied' ? (value as T) : null);
    }
    const written = await this.#send(change, chunks, options);
    if (written.valid) this.#compactSoon(chunks.length + 1);
    if (!written.valid) return responseOf<T>(written, null);
    onWritten(result);
    // If the document that was read may be stale, so may the edited document.
    return responseOf(answer.behind === undefined ? written : { ...written, behind: true }, value as T);
  }

  /** Completes a write that leaves the content as it is. Its expiry option still applies. */
  async #unchanged(read: KeyResult, options: UpdateOptions): Promise<KeyResult> {
    const expiry = expiryOf(options);
    if (expiry !== undefined && read.version !== null) return this.#calls.expire(this.key, expiry, options);
    return { ...read, outcome: 'applied', ...(await this.#calls.confirm(options)) };
  }

  #send(change: DocumentBytes, chunks: readonly Uint8Array[], options: UpdateOptions): Promise<KeyResult> {
    const update = (): Promise<KeyResult> => this.update({ type: 'document', action: 'change', ...change }, options);
    return this.#loaded.writing(this.key, async () => {
      try {
        return await update();
      } catch (error) {
        // If the document has too many chunks or bytes, the change may fit after a compaction.
        if (!exceedsLimit(error) || !isCompactable(chunks)) throw error;
        await this.compact({ ...options, expiresInMs: undefined, expiresAtMs: undefined }).catch((cause: unknown) => {
          throw exceedsLimit(cause) ? error : cause;
        });
        return update();
      }
    });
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
    const finish = (): void => this.#editor.compacted(false);
    this.compact({ blocking: false, timeoutMs: compactTimeoutMs }).then(finish, finish);
  }
}

function isObject(value: unknown): boolean {
  return Object.prototype.toString.call(value) === '[object Object]';
}

function exceedsLimit(error: unknown): boolean {
  return error instanceof SkerryError && error.definite && ['LIMIT_EXCEEDED', 'VALUE_TOO_LARGE'].includes(error.code);
}

function add(document: LoadedDocument, changes: Uint8Array): ReturnType<LoadedDocument['add']> {
  try {
    return document.add(changes);
  } catch (error) {
    throw new SkerryError({ code: 'BAD_REQUEST', detail: (error as Error).message });
  }
}
