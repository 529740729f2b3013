/** A contender's key in the queue of a lock. */
export interface QueuedKey {
  readonly createRevision: number;
  /** Deletes the key, unless it has been created again. It never rejects. */
  readonly remove: () => Promise<void>;
}

/** The state that the open `Lock` calls with the same name and lease share. */
export interface LockPlace {
  callCount: number;
  /** Null until one of the calls has put or found the key. */
  queued: QueuedKey | null;
  /** The create revision of the key with which one of the calls has acquired the lock. */
  grantedRevision: number | null;
}

/**
 * Decides when the key of a `Lock` call is deleted. A client that repeats the call, for example with a new token, uses the same key.
 * So only the last open call deletes the key, and only if none of them has acquired the lock.
 */
export class LockPlaces {
  readonly #byKey = new Map<string, LockPlace>();

  /** Each call must {@link leave} once. */
  enter(key: string): LockPlace {
    const place = this.#byKey.get(key) ?? { callCount: 0, queued: null, grantedRevision: null };
    this.#byKey.set(key, place);
    place.callCount++;
    return place;
  }

  async leave(key: string, place: LockPlace): Promise<void> {
    if (--place.callCount > 0) return;
    this.#byKey.delete(key);
    if (place.queued?.createRevision !== place.grantedRevision) await place.queued?.remove();
  }
}
