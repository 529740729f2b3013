import { compareText } from '@skerry/base';
import { stampFromText, stampToText, stampZero } from '@skerry/crdt';
import type { KnownState } from '@skerry/protocol';

interface Seen {
  /** Empty if the client knows only that the key was deleted. */
  version: string;
  /** True if a quorum had this version. Otherwise, a node that reports "no such key" may not have received it yet. */
  committed: boolean;
  /** The deadline of that version, if it has one. */
  expiresAtMs: number | undefined;
  /** True once that version has been deleted, or a node's clock has passed its deadline. "No such key" is then the newer state. */
  isGone: boolean;
  /** True if that version, or a later one, is a delete. Unlike an expired value, it cannot return. */
  isDeleted: boolean;
  /** The time up to which a delete has removed the key's versions, or 0. The response to a delete has no version. */
  deletedUpToMs: number;
  /** The life of the region that committed this client's delete. There, any other version is later, whatever the client's clock read. */
  deletedIn?: number | undefined;
  /** True if this client has made the last write with a global call, which every later global call sees anyway. */
  isGlobal?: boolean;
  /** The region that first reported that version. */
  region: string | null | undefined;
  /** The {@link SeenVersions.changeCount} when the client last learned of a newer state. */
  changedAt: number;
}

/** The life `deletedIn` has this state anyway. */
export type KeyKnowledge = KnownState & Pick<Seen, 'deletedIn'>;

/** The fields of a response that identify the state of a key. */
export interface Versioned {
  readonly version: string | null;
  readonly expiresAtMs?: number;
  readonly region?: string | null | undefined;
}

/**
 * The newest version of each key that this client has read or written, which keeps reads monotonic (I13). It is a
 * cache with two generations. When the younger one is full, the keys that are only in the older one are forgotten.
 */
export class SeenVersions {
  /** Rises whenever the client learns of a newer state of a key. */
  changeCount = 0;
  /** The maximum size of one generation, and so the minimum number of recent keys that are remembered. */
  readonly #countMax: number;
  readonly #wallMs: () => number;
  #younger: Map<string, Seen> = new Map();
  #older: Map<string, Seen> = new Map();

  constructor(countMax: number, wallMs: () => number) {
    this.#countMax = countMax;
    this.#wallMs = wallMs;
  }

  /**
   * Records the version of `key` in a response. A `committed` response comes from the region's quorum, so it replaces
   * older information, even if it reports a deletion.
   */
  note(key: string, { version, expiresAtMs, region }: Versioned, committed: boolean): void {
    const young = this.#younger.get(key);
    const known = young ?? this.#older.get(key);
    if (version === null) {
      if (!committed || known?.committed !== true || known.isDeleted) return;
      if (known.expiresAtMs === undefined) this.#remember(key, this.#deleted(wallMsOf(known.version), region));
      else this.#forget(key);
      return;
    }
    if (known === undefined) {
      this.#remember(key, {
        version,
        committed,
        expiresAtMs,
        isGone: false,
        isDeleted: false,
        deletedUpToMs: 0,
        region,
        changedAt: ++this.changeCount,
      });
      return;
    }
    // Most reads return the known version, and need no allocation.
    if (known.version === version) {
      known.committed ||= committed;
    } else if (compareText(known.version, version) < 0) {
      known.version = version;
      known.committed = committed;
      known.isGone = known.isDeleted = known.isGlobal = false;
      known.region = region;
      known.changedAt = ++this.changeCount;
      if (committed) known.deletedUpToMs = 0;
    }
    if (known.expiresAtMs !== expiresAtMs && known.version === version) {
      known.expiresAtMs = expiresAtMs;
      known.isGone = false;
    }
    if (young === undefined) this.#remember(key, known);
  }

  /** True if `version` is older than a version of the key that this client has already seen. */
  isBehind(key: string, version: string | null): boolean {
    const known = this.#find(key);
    if (known === undefined || known.version === version) return false;
    return version === null ? !known.isGone : compareText(version, known.version) < 0;
  }

  /** True if a consistent read with `version`, from a region in that `life`, would contradict a write that this client has made or seen. */
  contradicts(key: string, version: string | null, life: number | undefined): boolean {
    const known = this.#find(key);
    if (known === undefined) return false;
    const hasDelete = life !== undefined && life === known.deletedIn;
    if (version !== null && !hasDelete && wallMsOf(version) <= known.deletedUpToMs) return true;
    return known.version === version ? known.isDeleted : this.isBehind(key, version);
  }

  /** The state that a region must have before it requests a global write of the key for this client, or null. */
  knownState(key: string): KeyKnowledge | null {
    const known = this.#find(key);
    if (known === undefined || known.isGlobal === true) return null;
    if (!known.isDeleted) return known.isGone ? null : { version: known.version, isDeleted: false };
    const deleted = stampToText({ ...stampZero, wallMs: Math.min(known.deletedUpToMs, 2 ** 48 - 2) + 1 });
    const version = compareText(deleted, known.version) > 0 ? deleted : known.version;
    return { version, isDeleted: true, deletedIn: known.deletedIn };
  }

  /** Call this for every write, and then {@link wroteGlobally} if it was global. */
  wroteLocally(key: string): void {
    const known = this.#find(key);
    if (known?.isGlobal === true) known.isGlobal = false;
  }

  /** `version` is null for a delete. An ordinary write may have followed the global one before its response. */
  wroteGlobally(key: string, version: string | null): void {
    const known = this.#find(key);
    if (known !== undefined && (version === null ? known.isDeleted : known.version === version && !known.isDeleted))
      known.isGlobal = true;
  }

  /** Call this before {@link note} for a write. It replaces what another region has shown, whichever version is later. */
  wroteIn(key: string, region: string | null | undefined): void {
    const known = this.#find(key);
    if (known !== undefined && known.region !== region) this.#forget(key);
  }

  /** Records a delete of this client, which also removed the versions that it has never seen. `deletedIn` is absent while it is pending. */
  noteOwnDelete(key: string, { version, region }: Versioned, deletedIn?: number): void {
    const known = this.#find(key) ?? this.#deleted(0, region);
    known.deletedUpToMs = this.#wallMs();
    known.deletedIn = deletedIn;
    if (!this.#younger.has(key)) this.#remember(key, known);
    this.noteDelete(key, version);
  }

  /** Records a delete with this version, or one of this client if that is null. An older delete says nothing. */
  noteDelete(key: string, version: string | null): void {
    const known = this.#find(key);
    if (known === undefined || (version !== null && compareText(version, known.version) < 0)) return;
    known.isGone = known.isDeleted = true;
    known.changedAt = ++this.changeCount;
  }

  /** True if the client has learned of a newer state of the key since {@link changeCount} had that value. */
  hasChangedSince(key: string, changeCount: number): boolean {
    return (this.#find(key)?.changedAt ?? 0) > changeCount;
  }

  /** Forgets all versions, because some of them were lost with their region. */
  clear(): void {
    this.#younger.clear();
    this.#older.clear();
  }

  hasDeadline(key: string): boolean {
    return this.#find(key)?.expiresAtMs !== undefined;
  }

  /** Records the wall clock of a node that does not show the key. */
  noteTime(key: string, timeMs: number): void {
    const known = this.#find(key);
    if (known?.expiresAtMs !== undefined) known.isGone ||= timeMs >= known.expiresAtMs;
  }

  #find(key: string): Seen | undefined {
    return this.#younger.get(key) ?? this.#older.get(key);
  }

  #forget(key: string): void {
    this.#younger.delete(key);
    this.#older.delete(key);
  }

  #remember(key: string, seen: Seen): void {
    if (this.#younger.size >= this.#countMax) {
      this.#older = this.#younger;
      this.#younger = new Map();
    }
    this.#younger.set(key, seen);
  }

  #deleted(deletedUpToMs: number, region: Seen['region']): Seen {
    const gone = { version: '', committed: true, expiresAtMs: undefined, isGone: true, isDeleted: true };
    return { ...gone, deletedUpToMs, region, changedAt: ++this.changeCount };
  }
}

function wallMsOf(version: string): number {
  return stampFromText(version)?.wallMs ?? Number.POSITIVE_INFINITY;
}
