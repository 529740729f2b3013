/*
 * Finds the *base* of a save: the version from which its content was made. An object that the client has returned identifies
 * it. A copy does not, so the client also remembers which versions it has returned, and refuses if the choice matters.
 */
import { isEqualContent, rebaseContent, type LoadedDocument, type SavedContent } from '@skerry/crdt';
import { SkerryError } from '../errors.ts';

type Json = Readonly<Record<string, unknown>>;
/** Automerge's name of a version, which outlasts compactions. It is empty for a missing document. */
type Heads = readonly string[];

/** The most versions of one document that a client remembers. It forgets those in the middle. */
const versionsMax = 32;
/** How many nested objects and lists identify a shallow copy. */
const membersMax = 8;

interface Version {
  readonly heads: Heads;
  /** The reads of this version that no save has followed. Without any, a caller can only have it from a write. */
  openReads: number;
  /** The saves in progress that follow a read of it. */
  saves: number;
}

interface Origin {
  readonly key: string;
  readonly heads: Heads;
  /** What the object held when it was saved, if the document then had other edits too. */
  readonly content?: Json;
  /** False for an object that the client knows only from a save, which may be a constant. */
  readonly isRead: boolean;
  /** The version whose open read the first save of the object ends. */
  read?: Version | undefined;
}

/** Shared by all clients. An entry ends with its object. */
const origins = new WeakMap<object, Origin>();

export interface SaveRequest extends SavedContent {
  readonly base: Json | undefined;
  readonly overwrite: boolean;
  readonly initial: Json | undefined;
}

/** One call of `save`. */
export interface Save {
  /** Returns the content that the document should get. */
  rebase(document: LoadedDocument): Json;
  readonly onWritten: (written: Written) => void;
  /** Unless the save was written, its read is open again. */
  end(): void;
}

export interface Written {
  readonly before: Heads;
  readonly heads: Heads;
  readonly value: Json;
}

/** The versions of one document that a client has returned to its callers. */
export class DocumentBases {
  readonly #key: string;
  /** Ordered from the least to the most recently returned. */
  #versions: Version[] = [];

  constructor(key: string) {
    this.#key = key;
  }

  onRead(heads: Heads, value: Json | null): void {
    this.#versions = this.#versions.filter(({ openReads, saves }) => openReads + saves > 0);
    const read = this.#add(heads);
    read.openReads++;
    if (value !== null) remember(value, { key: this.#key, heads, isRead: true, read });
  }

  /** `isComplete`: the writer has all that the document held before, so nobody is left with that version. */
  onWritten({ before, heads, value }: Written, isComplete = true): void {
    if (isComplete) this.#versions = this.#versions.filter((one) => one.openReads > 0 || !isSame(one.heads, before));
    this.#add(heads);
    remember(value, { key: this.#key, heads, isRead: true });
  }

  /** The client has deleted the document, so its next save may create it again. */
  clear(): void {
    this.#versions = [];
  }

  /** Call it before the save waits for earlier writes, because content that follows a read is not made from their results. */
  begin(request: SaveRequest): Save {
    const { content, base } = request;
    const given = this.#originOf(base ?? content);
    const read = given?.isRead === true ? given.read : this.#versions.at(-1);
    let taken = read !== undefined && read.openReads > 0 && this.#versions.includes(read) ? read : null;
    const versions = taken && [...this.#versions];
    if (taken !== null) taken.openReads--;
    if (read !== undefined) read.saves++;
    if (given !== undefined) given.read = undefined;
    let saved: Json | undefined;
    return {
      rebase: (document) => {
        const current = document.read() as Json;
        const search = { request, document, current, followsRead: taken !== null };
        const from = request.overwrite ? current : this.#baseOf(search, versions ?? this.#versions);
        if (from === null) {
          taken = null;
          this.#versions = this.#versions.filter((one) => one.openReads > 0 || document.hasAll(one.heads));
          throw this.#endedError();
        }
        const merged = from === current ? content : rebaseContent(from, request, current);
        if (merged !== content && !isEqualContent(merged, content)) saved = document.copyOf(content) as Json;
        return merged;
      },
      end: () => {
        if (read !== undefined) read.saves--;
        if (taken !== null) taken.openReads++;
        if (taken !== null && given?.isRead === true) given.read = taken;
      },
      onWritten: (written) => {
        taken = null;
        const isRead = given?.isRead === true || saved !== undefined;
        const origin = { key: this.#key, heads: written.heads, isRead, ...(saved && { content: saved }) };
        if (isRead) remember(content, origin);
        else origins.set(content, origin);
        this.onWritten(written, saved === undefined);
      },
    };
  }

  /** Returns null if the version that the caller read has ended, and throws if the base cannot be known. */
  #baseOf(search: Search, versions: readonly Version[]): Json | null {
    const { request, document, current, followsRead } = search;
    const { content, base } = request;
    const origin = this.#originOf(base ?? content);
    const known = origin && contentOf(origin, search);
    if (base !== undefined) return known === undefined && document.heads.length > 0 ? base : (known ?? null);
    if (known === null && origin?.isRead === true && versions.some(({ heads }) => isSame(heads, origin.heads)))
      return null;
    if (known != null && (known === current || identifies(origin as Origin, known, search))) return known;
    const newest = versions.at(-1);
    const latest = newest === undefined ? null : contentOf(newest, search);
    // Without a read, the caller has no version to differ from, and means to replace the content.
    if (latest === null) return followsRead ? null : current;
    const others = versions.slice(0, -1).map((version) => contentOf(version, search));
    if (followsRead) others.push(known ?? null);
    if (others.some((other) => other !== null && lacksEdits(request, { from: other, to: latest })))
      throw this.#unknownBase();
    return latest;
  }

  /** A shallow copy has the origin of its members, if they agree. */
  #originOf(content: Json): Origin | undefined {
    const own = origins.get(content);
    const found = new Set(own === undefined ? membersOf(content).flatMap((one) => origins.get(one) ?? []) : [own]);
    const [origin] = found;
    return found.size === 1 && origin?.key === this.#key ? origin : undefined;
  }

  #add(heads: Heads): Version {
    const version = this.#versions.find((one) => isSame(one.heads, heads)) ?? { heads, openReads: 0, saves: 0 };
    this.#versions = [...this.#versions.filter((one) => one !== version), version];
    if (this.#versions.length > versionsMax) this.#versions.splice(versionsMax / 2, 1);
    return version;
  }

  #unknownBase(): SkerryError {
    const detail = `saving ${JSON.stringify(this.#key)} could revert an edit, because this client has read several versions, and the content is a copy of an unknown one; pass the value that you read as base, or pass overwrite: true to replace all of its content`;
    return new SkerryError({ code: 'PRECONDITION_FAILED', detail });
  }

  #endedError(): SkerryError {
    const detail = `the version of ${JSON.stringify(this.#key)} that was read has been deleted, has expired, or has not reached this region; read the document again`;
    return new SkerryError({ code: 'NOT_FOUND', detail });
  }
}

interface Search {
  readonly request: SaveRequest;
  readonly document: LoadedDocument;
  readonly current: Json;
  readonly followsRead: boolean;
}

/** Null if the document lacks that version. */
function contentOf({ heads, content }: Pick<Origin, 'heads' | 'content'>, search: Search): Json | null {
  const { document, current, request } = search;
  if (!document.hasAll(heads)) return null;
  if (content !== undefined) return content;
  if (isSame(heads, document.heads)) return current;
  return heads.length === 0 ? (request.initial ?? {}) : (document.readAt(heads) as Json);
}

/** An unchanged constant is meant to replace what followed it, and an old member in a newer object to restore that member. */
function identifies(origin: Origin, known: Json, { request, current }: Search): boolean {
  const isItself = origins.has(request.content);
  if (isItself && origin.isRead) return true;
  return !isEqualContent(request.content, known) && (isItself || !lacksEdits(request, { from: current, to: known }));
}

/** True if the content lacks one of the edits that lead from one version to the other. */
function lacksEdits(saved: SavedContent, { from, to }: { readonly from: Json; readonly to: Json }): boolean {
  return !isEqualContent(rebaseContent(from, saved, to), saved.content);
}

/** Records from which version an object that the client returns was made. */
export function remember(value: Json, origin: Origin): void {
  for (const one of [value, ...membersOf(value).slice(0, membersMax)]) origins.set(one, origin);
}

function membersOf(value: Json): object[] {
  return Object.values(value).filter((member) => typeof member === 'object' && member !== null);
}

function isSame(a: Heads, b: Heads): boolean {
  return a.length === b.length && a.every((hash) => b.includes(hash));
}
